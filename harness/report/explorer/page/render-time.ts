import { tickStep } from './tick-step.ts';
import { fitted, font, MONO, nameRow, within, x, type Scene } from './scene.ts';

/** Draws the time axis, and draws the faults as labeled vertical bands. */
export function renderTime(scene: Scene): void {
  bands(scene);
  const { ctx, colours, from, to, width, layout } = scene;
  const step = Math.max(1, tickStep(Math.max(1, (to - from) / ((width - layout.gutter) / 110))));
  font(ctx, 11, 400, MONO);
  for (let time = Math.ceil(from / step) * step; time <= to; time += step) {
    const at = x(scene, time);
    ctx.fillStyle = colours.line2;
    ctx.fillRect(at, layout.nodes - 2, 1, layout.minimap - layout.nodes - 4);
    ctx.fillStyle = colours.muted;
    if (at < width - 40) ctx.fillText(label(time, step), at + 4, 12);
  }
  nameRow(scene, 'time', 12);
}

function bands(scene: Scene): void {
  const { ctx, colours, run, layout } = scene;
  const height = layout.minimap - 6 - layout.faults;
  const visible = run.manifest.faults
    .map(({ from, to, ...fault }) => ({ ...fault, a: x(scene, from * 1e6), b: x(scene, to * 1e6) }))
    .filter(({ a, b }) => b >= layout.gutter && a <= scene.width);
  within(scene, layout.faults, height, () => {
    for (const { token, a, b } of visible) {
      ctx.fillStyle = colours[token];
      ctx.globalAlpha = 0.1;
      ctx.fillRect(a, layout.faults, b - a, height);
      ctx.globalAlpha = 1;
      ctx.fillRect(a, layout.faults, Math.max(2, b - a), 17);
    }
    font(ctx, 11, 600);
    ctx.fillStyle = '#1a1300';
    for (const { what, a, b } of visible) {
      // A long run has thousands of faults that are too narrow for a label.
      if (b - a < 8) continue;
      // Truncate the label where the next fault begins.
      const end = visible.reduce((least, next) => (next.a > a ? Math.min(least, next.a) : least), b);
      const left = Math.max(a, layout.gutter) + 5;
      ctx.fillText(fitted(ctx, what, Math.min(end, scene.width) - left - 3, 7), left, layout.faults + 9);
    }
  });
  nameRow(scene, 'faults', layout.faults + 9);
}

function label(time: number, step: number): string {
  const digits = step >= 1e6 ? 0 : Math.min(6, Math.ceil(-Math.log10(step / 1e6)));
  return `${(time / 1e6).toFixed(digits)}${step >= 1e6 ? ' s' : ''}`;
}
