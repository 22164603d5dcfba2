/**
 * A Bash snippet that creates an empty directory, stores its path in `$scratch`, and removes it when the shell exits.
 * `$1` must be the node's data directory. The new directory is created next to the data directory, which puts it
 * outside Labrys' slow file system. If the server's user cannot write there, as in a container, the new directory is
 * inside the data directory instead.
 */
export const CREATE_SCRATCH = `
scratch=$1.scratch
rm -rf "$scratch" "$1/scratch"
mkdir "$scratch" 2> /dev/null || { scratch=$1/scratch; mkdir "$scratch"; }
trap 'rm -rf "$scratch"' EXIT`;
