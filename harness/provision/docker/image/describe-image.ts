/**
 * The image of a container as reports show it: `redis:7.2 (2f74df27a1b0)`. The beginning of its id tells when a tag has moved. A name
 * that Labrys has generated says nothing, so then it is `sha256:2f74df27a1b0`.
 */
export function describeImage({
  Image: id,
  Config: { Image: given },
}: {
  readonly Image: string;
  readonly Config: { readonly Image: string };
}): string {
  const short = id.replace('sha256:', '').slice(0, 12);
  // Without the registry and a pinned digest, it fits in a line.
  const name = given.replace(/@.*/, '').split('/').at(-1) as string;
  const isNameless =
    /^(labrys\/|labrys-.*:[\da-f]{12}|sha256:)/.test(given) || id.startsWith(`sha256:${given}`);
  return isNameless ? `sha256:${short}` : `${name} (${short})`;
}
