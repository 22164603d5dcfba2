import { marksNamed, type Mark } from './marks.ts';

/** The main phase of a run, in ns, from its mark to the next phase. `undefined` if the history records no phases. */
export function mainPhase(
  marks: readonly Mark[],
): { readonly from: number; readonly to: number } | undefined {
  const phases = marksNamed(marks, 'phase');
  const main = phases.findIndex(({ what }) => what === 'main');
  const begin = phases[main];
  return begin && { from: begin.time, to: phases[main + 1]?.time ?? Infinity };
}
