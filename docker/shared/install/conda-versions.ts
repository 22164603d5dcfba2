import { join } from 'node:path';
import {
  commandPath,
  EnvironmentError,
  missingCommand,
  type Recipe,
  type Settings,
  type SystemOption,
  UsageError,
  usesImages,
} from 'labrys';
import { debianImage, type DebianVersions, type Image } from './debian-image.ts';
import { AUTO, envOfInstalled, installCommand } from './installed-versions.ts';

const DIRECTORY = join(import.meta.dirname, 'conda-forge');

/** The versions of a product that conda-forge provides. */
export interface CondaVersions {
  /** The definition of the system's `version` option. */
  readonly option: SystemOption;
  /** Returns the version that `--option version` selects, or undefined if the test selects none. */
  selected(settings: Pick<Settings, 'options'>): string | undefined;
  /**
   * Whether the test selects a version that is older than `version`. A partial version such as `8.0` counts as the
   * newest `8.0.x`.
   */
  isBefore(settings: Pick<Settings, 'options'>, version: string): boolean;
  /** Whether the nodes run a conda-forge package that Labrys installs, rather than Debian's package or a program on the PATH. */
  usesConda(settings: Settings): boolean;
  /**
   * Returns the recipe fields that make a node run the selected version. If the runtime uses container images, the
   * fields describe an image. Otherwise, the result is an `env` whose PATH begins with the installed package. A recipe
   * with environment variables of its own must merge them into this `env`. Throws an {@link EnvironmentError} if the
   * runtime needs a program that is missing.
   */
  recipeOf(settings: Settings): Partial<Image> & Pick<Recipe, 'env'>;
}

interface CondaOptions {
  /** The command that the package provides. The default is the name of the package. */
  readonly program?: string;
  /**
   * True if the product also needs etcd. The image then includes etcd from Debian sid, because older versions of etcd
   * return stale data after a process pause.
   */
  readonly needsEtcd?: boolean;
}

/**
 * Describes a product for which `--option version` can select any conda-forge version. A version such as `17` selects
 * the newest `17.x` at the time of the first run. Without the option, local nodes run the program on the PATH.
 *
 * @param name the name of the package in conda-forge
 * @param usual the version that containers run by default. If Debian also packages the product, pass its
 * {@link DebianVersions} instead. Containers then use conda-forge only for versions that Debian does not provide.
 */
export function condaVersions(
  name: string,
  usual: string | DebianVersions,
  { program = name, needsEtcd = false }: CondaOptions = {},
): CondaVersions {
  const debian = typeof usual === 'string' ? undefined : usual;
  const fallback = typeof usual === 'string' ? usual : usual.usual;

  // The version must be validated because it becomes part of a path, an image tag and a package specification.
  const validated = (version = AUTO): string | undefined => {
    if (version === AUTO) return undefined;
    if (/^\d\w{0,15}(\.\w{1,16}){0,5}$/.test(version)) return version;
    throw new UsageError(`--option version=${version}: should be a version such as ${fallback}`, {
      hint: `To list the available versions, run: micromamba search -c conda-forge ${name}`,
    });
  };
  const selected: CondaVersions['selected'] = ({ options }) => validated(options['version']);
  const usesConda: CondaVersions['usesConda'] = (settings) =>
    usesImages(settings.runtime)
      ? !Object.hasOwn(debian?.suites ?? {}, selected(settings) ?? fallback)
      : selected(settings) !== undefined;

  return {
    option: {
      about: `any version of conda-forge’s ${name}; ${AUTO} uses the program on the PATH, or ${fallback} in containers`,
      default: AUTO,
      selectsImage: true,
      install(value) {
        const version = validated(value);
        if (version === undefined) return undefined;
        if (debian?.option.install && Object.hasOwn(debian.suites, version))
          return debian.option.install(version);
        const command = installCommand(name, version);
        if (command !== undefined) requireMicromamba();
        return command;
      },
    },
    selected,
    isBefore(settings, version) {
      const parts = selected(settings)?.split('.') ?? [];
      const differences = version.split('.').map((part, i) => Number.parseInt(parts[i] ?? '') - Number(part));
      // If the selected version has fewer components, as when `8.0` is compared with `8.0.30`, the difference is NaN.
      // NaN is not negative, so such a version does not count as older.
      return (differences.find((difference) => difference !== 0) ?? 0) < 0;
    },
    usesConda,
    recipeOf(settings) {
      const version = selected(settings);
      if (usesImages(settings.runtime))
        return debian && !usesConda(settings)
          ? debian.imageOf({ version: version ?? fallback })
          : condaImage(name, version ?? fallback, needsEtcd);
      if (settings.runtime !== 'local') return {};
      if (needsEtcd && commandPath('etcd') === undefined) throw missingCommand('etcd');
      if (version !== undefined) return { env: envOfInstalled(name, version) };
      if (debian === undefined && commandPath(program) === undefined)
        throw new EnvironmentError(`${program}: not on PATH`, {
          hint: `Add --option version=${fallback} to install it with micromamba, or use --runtime docker.`,
        });
      return {};
    },
  };
}

function requireMicromamba(): string {
  const micromamba = commandPath('micromamba');
  if (micromamba === undefined) throw missingCommand('micromamba');
  return micromamba;
}

/**
 * Returns the image that contains the given version of a package. The image is built with this machine's `micromamba`.
 */
function condaImage(name: string, version: string, needsEtcd: boolean): Image {
  const { build } = debianImage(name, DIRECTORY, needsEtcd ? 'sid' : 'bookworm');
  const args = { ...build.args, PACKAGE: `${name}=${version}`, DEBIAN: needsEtcd ? 'etcd-server' : '' };
  // Behind a proxy with its own certificate authority, the build must trust the same certificates as this machine.
  const trusted = process.env['SSL_CERT_FILE'];
  const extra = {
    'installer/micromamba': requireMicromamba(),
    ...(trusted && { 'installer/trusted.crt': trusted }),
  };
  return { image: `labrys-${name}:${version}`, build: { ...build, args, extra } };
}
