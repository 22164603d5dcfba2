import type { ChooseForm } from '../client.ts';
import { seeded, type Random } from '../random.ts';

/**
 * Implements {@link Call.form} for one call.
 *
 * @param enabled the forms that the test has enabled
 * @param seed determines the choices
 * @param onChosen called with the name of each form that is chosen instead of the usual one
 */
export function formChooser(
  enabled: readonly string[] = [],
  seed = 0,
  onChosen: (name: string) => void = () => {},
): ChooseForm {
  let random: Random | undefined;
  return <T>(forms: Readonly<Record<string, T | undefined>>): T => {
    const names = Object.keys(forms);
    const usual = names[0] ?? '';
    if (forms[usual] === undefined)
      throw new TypeError('the first form that is passed to form() is undefined');
    if (enabled.length === 0) return forms[usual];
    const candidates = names.slice(1).filter((name) => forms[name] !== undefined && enabled.includes(name));
    const name = (random ??= seeded(seed).fork('forms')).pick([usual, ...candidates]);
    if (name !== usual) onChosen(name);
    return forms[name] as T;
  };
}

/** Always chooses the usual form. */
export const usualForm: ChooseForm = formChooser();
