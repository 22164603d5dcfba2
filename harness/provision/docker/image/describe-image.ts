/**
 * Describes a container's image for reports, as in `redis:7.2 (2f74df27a1b0)`. A prefix of the image ID is included
 * because it reveals when a tag has moved. If Labrys generated the image's name, the name is meaningless and only the
 * ID is shown, as in `sha256:2f74df27a1b0`.
 */
export function describeImage({
  Image: id,
  Config: { Image: reference },
}: {
  readonly Image: string;
  readonly Config: { readonly Image: string };
}): string {
  // Podman adds a registry to every name.
  const given = reference.replace(/^(docker\.io\/(library\/)?|localhost\/)/, '');
  const short = id.replace('sha256:', '').slice(0, 12);
  // Remove the registry and any pinned digest, so that the name fits on one line.
  const name = given.replace(/@.*/, '').split('/').at(-1) as string;
  const isNameless =
    /^(labrys\/|labrys-.*:[\da-f]{12}|sha256:)/.test(given) || id.startsWith(`sha256:${given}`);
  return isNameless ? `sha256:${short}` : `${name} (${short})`;
}
