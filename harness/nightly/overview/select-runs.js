// Adds a checkbox to each run. For two selected runs it shows a link to their comparison, or the command if the page is a file.
const checkboxes = [...document.querySelectorAll('[data-run]')].map((row) => {
  const checkbox = document.createElement('input');
  checkbox.type = 'checkbox';
  checkbox.value = row.dataset.run;
  checkbox.setAttribute('aria-label', `Compare ${row.dataset.run}`);
  row.cells[0].prepend(checkbox, ' ');
  return checkbox;
});
if (checkboxes.length > 1) {
  const status = document.createElement('small');
  status.setAttribute('role', 'status');
  const compare = () => {
    const selected = checkboxes.filter(({ checked }) => checked).map(({ value }) => value);
    for (const checkbox of checkboxes) checkbox.disabled = selected.length === 2 && !checkbox.checked;
    if (selected.length < 2)
      status.textContent =
        selected.length === 1 ? 'select another run to compare' : 'select two runs to compare';
    else if (location.protocol === 'file:') status.textContent = `npx labrys compare ${selected.join(' ')}`;
    else {
      const link = document.createElement('a');
      link.href = `/compare/${selected.join('/')}`;
      link.textContent = 'Compare these two';
      status.replaceChildren(link);
    }
  };
  document.querySelector('#runs h2').append(status);
  document.querySelector('#runs').addEventListener('change', compare);
  compare();
}
