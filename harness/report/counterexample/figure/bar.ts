import type { ShownOperation } from '../../../record/result.ts';
import { html, type Html } from '../../markup/html.ts';
import { colour, operationToken } from '../../markup/palette.ts';
import type { Proof } from '../proof.ts';
import { element, monospace, rect, text } from '../../markup/svg.ts';
import { formatTime } from '../../format.ts';
import { dataAttributes } from './data.ts';
import { barText, MONO, type Frame } from './frame.ts';

/** An operation as a bar from its call to its return. Without a response it is hatched and has no end. */
export function bar(operation: ShownOperation, proof: Proof, frame: Frame): Html {
  const impossible = operation === proof.impossible;
  const open = operation.return === undefined || operation.outcome === 'info';
  const label = barText(operation, proof);
  const y = frame.top.get(operation) as number;
  const x = frame.axis.x(operation.call);
  const width = Math.max(6, endOf(operation, open, proof, frame) - x);
  const ended =
    operation.return === undefined ? 'no answer' : `returned ${formatTime(operation.return, 6)} s`;
  const title = `client ${operation.process}: ${label} · called ${formatTime(operation.call, 6)} s, ${ended}`;
  return element(
    'g',
    { class: impossible ? 'op impossible' : 'op', ...dataAttributes(operation) },
    element('title', {}, title),
    impossible &&
      rect(x - 3, y - 3, width + 6, frame.bar + 6, {
        rx: 8,
        fill: 'none',
        stroke: colour('bad'),
        'stroke-width': 2,
      }),
    open
      ? hatched(label, x, y, width, frame)
      : solid(label, x, y, width, colour(impossible ? 'bad-fill' : operationToken(operation.f)), frame),
  );
}

const mono = { 'font-family': monospace, 'font-size': 12.5, 'font-weight': 600 };

function solid(
  label: string,
  x: number,
  y: number,
  width: number,
  fill: string,
  { size, bar: height }: Frame,
): Html {
  const inside = { ...mono, 'text-anchor': 'middle', fill: '#ffffff' };
  return html`${rect(x, y, width, height, { rx: 5, fill })}${size === 'wide' && text(x + width / 2, y + 17, label, inside)}`;
}

function hatched(label: string, x: number, y: number, width: number, { size, bar: height }: Frame): Html {
  const background = Math.min(label.length * MONO + 12, width - 6);
  const outline = {
    rx: 5,
    fill: `url(#hatch-${size})`,
    stroke: colour('faint'),
    'stroke-dasharray': '4 3',
  };
  return html`${rect(x, y, width, height, outline)}${
    size === 'wide' && [
      rect(x + 3, y + 3, Math.max(0, background), height - 6, { rx: 3, fill: colour('panel') }),
      text(x + 9, y + 17, label, { ...mono, fill: colour('text') }),
    ]
  }`;
}

function endOf(
  operation: ShownOperation,
  open: boolean,
  { operations }: Proof,
  { axis, right }: Frame,
): number {
  if (!open) return axis.x(operation.return ?? operation.call);
  const next = operations.find(({ process, call }) => process === operation.process && call > operation.call);
  return next === undefined ? right : axis.x(next.call) - 6;
}
