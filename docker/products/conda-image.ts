import { join } from 'node:path';
import {
  commandPath,
  EnvironmentError,
  missingCommand,
  type Settings,
  type SystemOption,
  UsageError,
  usesImages,
} from 'labrys';
import { debianImage, type Image } from './debian-image.ts';

/** The versions of a product that conda-forge has. */
export interface CondaVersions {
  /** The system's option `version`. */
  readonly option: SystemOption;
  /** The image with the selected version, if the runtime uses images. It is built with the `micromamba` of this machine. Throws if a program that the runtime needs is missing. */
  imageOf(settings: Settings): Partial<Image>;
}

/**
 * @param name of the package in conda-forge
 * @param newest the default version
 * @param program the command that the package provides. Default: its name
 * @param needsEtcd add the etcd of Debian sid: older ones return stale data after pauses
 */
export function condaVersions(
  name: string,
  newest: string,
  { program = name, needsEtcd = false } = {},
): CondaVersions {
  return {
    option: {
      about: `in containers: any version of conda-forge’s ${name}; --runtime local uses the installed version`,
      default: newest,
      selectsImage: true,
    },
    imageOf({ runtime, options: { version = newest } }) {
      if (runtime === 'local' && commandPath(program) === undefined)
        throw new EnvironmentError(`${program}: not on PATH`, {
          hint: `Install it (micromamba create -p FOLDER -c conda-forge ${name}) and add FOLDER/bin to PATH, or use --runtime docker.`,
        });
      if (runtime === 'local' && needsEtcd && commandPath('etcd') === undefined) throw missingCommand('etcd');
      if (!usesImages(runtime)) return {};
      if (!/^\d[\w.]*$/.test(version))
        throw new UsageError(`--option version=${version}: should be a version such as ${newest}`, {
          hint: `To list them: micromamba search -c conda-forge ${name}`,
        });
      const micromamba = commandPath('micromamba');
      if (micromamba === undefined) throw missingCommand('micromamba');
      const { build } = debianImage(
        name,
        join(import.meta.dirname, 'conda-forge'),
        needsEtcd ? 'sid' : 'bookworm',
      );
      const args = { ...build.args, PACKAGE: `${name}==${version}`, DEBIAN: needsEtcd ? 'etcd-server' : '' };
      // Behind a proxy that has its own certificate authority, the build must trust what this machine trusts.
      const trusted = process.env['SSL_CERT_FILE'];
      const extra = {
        'installer/micromamba': micromamba,
        ...(trusted && { 'installer/trusted.crt': trusted }),
      };
      return { image: `labrys-${name}:${version}`, build: { ...build, args, extra } };
    },
  };
}
