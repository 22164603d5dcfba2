import { debianVersions } from '../../shared/install/debian-image.ts';

/**
 * The versions and images for all systems that run Redis servers. Sentinel is part of the same program, so it needs no
 * image of its own.
 */
export const versions = debianVersions('redis', import.meta.dirname, {
  '7.0.15': 'bookworm',
  '8.0.2': 'trixie',
  '8.0.6': 'sid',
});
