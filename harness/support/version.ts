import manifest from '../../package.json' with { type: 'json' };

export const versionOf = (): string => manifest.version;
