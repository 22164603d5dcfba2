import { html, type Content, type Html } from '../../report/markup/html.ts';
import { isFolderName, type TrendLine } from '../../report/trend/trend.ts';

type Run = Pick<TrendLine, 'run'>;

/** The address of a run's report. `undefined` if the run's folder was deleted, or if its name is not safe in a URL. */
export const reportOf = ({ run }: Run, folders: ReadonlySet<string>): string | undefined =>
  isFolderName(run) && folders.has(run) ? `./${run}/index.html` : undefined;

/** The id of a run's row in the list of runs. */
export const rowOf = ({ run }: Run): string => `run-${run.replaceAll(/[^\w.-]/g, '_')}`;

/** A link to a run's report, or only the content if there is none. */
export function linkTo(run: Run, folders: ReadonlySet<string>, content: Content): Html {
  const href = reportOf(run, folders);
  return href === undefined ? html`${content}` : html`<a href="${href}">${content}</a>`;
}
