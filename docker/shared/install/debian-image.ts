import type { Recipe, Settings, SystemOption } from 'labrys';
import { AUTO, envOfInstalled, installCommand } from './installed-versions.ts';

export type Image = Required<Pick<Recipe, 'image' | 'build'>>;

/** The versions of a product that are available as Debian packages. */
export interface DebianVersions {
  /** The definition of the system's `version` option. */
  readonly option: SystemOption;
  /** The version that containers run if the test does not request one. It is the first version listed. */
  readonly usual: string;
  /** Maps each version to the Debian suite that provides it. */
  readonly suites: Readonly<Record<string, string>>;
  /** Returns the container image for the version that the options select. */
  imageOf(options: Readonly<Record<string, string>>): Image;
  /** Like {@link imageOf}, but also sets the PATH of a local node if Labrys has installed the selected version. */
  recipeOf(settings: Settings): Image & Pick<Recipe, 'env'>;
}

/**
 * Describes the versions of a product that Debian packages. Each Debian suite provides one version, so a version is
 * selected by building the image on the matching suite.
 *
 * @param suites maps each version of the product to the Debian suite that provides it, as in `{ '1.6.18': 'bookworm' }`
 * @param localPackage the Debian package that contains the program. If it is specified, local nodes can also run any of
 * these versions. Specify it only if the program needs no other Debian packages, as is typical of Go programs.
 */
export function debianVersions(
  product: string,
  folder: string,
  suites: Readonly<Record<string, string>>,
  localPackage?: string,
): DebianVersions {
  const versions = Object.keys(suites);
  const [usual = ''] = versions;
  const imageOf: DebianVersions['imageOf'] = ({ version = AUTO }) =>
    debianImage(product, folder, suites[version === AUTO ? usual : version]);
  return {
    option: {
      about: `the version to run${localPackage ? '' : ' in containers'}; ${AUTO} uses the program on the PATH, or ${usual} in containers`,
      default: AUTO,
      choices: [AUTO, ...versions],
      selectsImage: true,
      ...(localPackage !== undefined && {
        install: (version) =>
          Object.hasOwn(suites, version)
            ? installCommand(product, version, { package: localPackage, suite: suites[version] as string })
            : undefined,
      }),
    },
    usual,
    suites,
    imageOf,
    recipeOf({ options, runtime }) {
      const { version = AUTO } = options;
      const isInstalled = localPackage !== undefined && runtime === 'local' && version !== AUTO;
      return { ...imageOf(options), ...(isInstalled && { env: envOfInstalled(product, version) }) };
    },
  };
}

/**
 * Returns the image of a product that is installed from Debian's packages. `folder` contains the Dockerfile, whose
 * `BASE` argument is set to the base image of the Debian suite. Each suite provides a different version of the product.
 */
export function debianImage(product: string, folder: string, suite = 'bookworm'): Image {
  const base = `debian:${suite}-slim`;
  return {
    image: `labrys-${product}:${suite}`,
    build: { context: folder, args: { BASE: base }, bases: [base] },
  };
}
