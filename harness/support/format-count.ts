/** `200000` → `200,000`. Not `toLocaleString`, whose first call takes 15 ms, as long as a frame of the explorer. */
export function formatCount(n: number): string {
  return String(Math.round(n)).replace(/\B(?=(\d{3})+$)/g, ',');
}
