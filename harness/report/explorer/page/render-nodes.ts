import { intervalTokens } from '../../markup/palette.ts';
import { shortLabels } from '../../nodes/short-labels.ts';
import { font, nameRow, within, x, type Scene } from './scene.ts';

/** The height of a node's bar when messages are hidden, and when they are shown between the rows. */
const [BAR, BAR_WITH_MESSAGES] = [12, 6];

/** Draws a row for each node that shows its roles and its downtime. */
export function renderNodes(scene: Scene): void {
  const { ctx, colours, run, layout, width } = scene;
  for (const [i, node] of layout.nodeNames.entries()) {
    const middle = layout.nodes + (i + 0.5) * layout.nodeHeight;
    const height = layout.messagesShown ? BAR_WITH_MESSAGES : BAR;
    const top = middle - height / 2;
    // When messages are shown, the bar is too thin to hold its label, so the label goes above it.
    const baseline = layout.messagesShown ? top - 7 : middle + 0.5;
    nameRow(scene, node, middle, true);
    within(scene, top - 14, height + 14, () => {
      ctx.fillStyle = colours.line2;
      ctx.fillRect(layout.gutter, top, width, height);
      for (const { label, term, kind, from, to } of run.manifest.nodeIntervals.filter(
        (interval) => interval.node === node,
      )) {
        const [a, b] = [x(scene, from * 1e6), x(scene, to * 1e6)];
        if (b < layout.gutter || a > width) continue;
        ctx.fillStyle = colours[intervalTokens[kind]];
        ctx.fillRect(a, top, Math.max(2, b - a), height);
        if (kind === 'deposed') stripes(scene, Math.max(a, layout.gutter), Math.min(b, width), top, height);
        const left = Math.max(a, layout.gutter) + 5;
        const room = Math.min(b, width) - left - 2;
        if (room <= 0) continue;
        font(ctx, 10, 600);
        const candidates = kind === 'deposed' ? [label] : shortLabels({ label, term });
        const text = candidates.find((candidate) => ctx.measureText(candidate).width <= room) ?? '';
        const needsBackground = layout.messagesShown || kind === 'deposed';
        if (needsBackground && text !== '') {
          ctx.fillStyle = colours.panel;
          ctx.globalAlpha = 0.9;
          ctx.fillRect(left - 2, baseline - 6, ctx.measureText(text).width + 4, 12);
          ctx.globalAlpha = 1;
        }
        const onBar = kind === 'down' || kind === 'paused' ? '#1a1300' : '#ffffff';
        ctx.fillStyle = kind === 'deposed' ? colours.bad : layout.messagesShown ? colours.text : onBar;
        ctx.fillText(text, left, baseline);
      }
    });
  }
}

/** Draws stripes on the bar of a deposed leader, for readers who cannot tell the colors apart. */
function stripes({ ctx, colours }: Scene, from: number, to: number, top: number, height: number): void {
  ctx.strokeStyle = colours.leader;
  ctx.lineWidth = 2;
  ctx.beginPath();
  for (let left = from - (from % 7); left < to - 3; left += 7) {
    ctx.moveTo(left, top + height);
    ctx.lineTo(left + 5, top);
  }
  ctx.stroke();
}
