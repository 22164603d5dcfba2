import type { Settings } from 'labrys';
import { condaVersions } from '../../shared/install/conda-versions.ts';

export const versions = condaVersions('mongodb', '8.3.7', { program: 'mongod' });

/**
 * Whether the test selects MongoDB 4.2, which is conda-forge's only release before 5.0. Version 8 of the client library
 * refuses to connect to such a server.
 */
export const isVersion42 = (settings: Pick<Settings, 'options'>): boolean =>
  /^4(\.2(\.|$)|$)/.test(versions.selected(settings) ?? '');
