#!/bin/bash
# Installs one version of a conda-forge package into a directory, unless it is already there.
#
#     install.sh DIRECTORY PACKAGE VERSION [SUITE]
#
# With SUITE, the package comes from that suite of Debian instead. It is only unpacked, without its dependencies.
#
# A conda environment contains its own path, so it cannot be built elsewhere and renamed. Instead, the script writes a
# marker file last, and treats a directory without the marker as an interrupted installation. The script also holds a
# file lock. micromamba inherits that lock, and keeps it if the script is killed while micromamba is still running.
set -eu
prefix=$1 package=$2 version=$3 suite=${4-}
[ ! -e "$prefix/.complete" ] || exit 0
mkdir -p "$(dirname "$prefix")"
exec 9> "$prefix.lock"
flock 9
[ ! -e "$prefix/.complete" ] || exit 0
rm -rf "$prefix"
if [ -n "$suite" ]; then
  # Give apt its own source list and state, so that it needs no privileges and does not affect the packages installed
  # on this machine.
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
  if [ -z "$mirror" ]; then
    echo "Only Debian has $package $version, and apt knows no Debian mirror. Run apt-get update on Debian, or use --runtime docker." >&2
    exit 1
  fi
  mkdir -p "$prefix/apt/lists/partial"
  cd "$prefix/apt"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" > sources.list
  apt=(apt-get -qq -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$PWD/lists"
    -o Dir::State::Status=/dev/null -o "Dir::Cache=$PWD" -o Acquire::Languages=none -o Debug::NoLocking=true)
  "${apt[@]}" update
  "${apt[@]}" download "$package"
  found=$(dpkg-deb --field ./*.deb Version)
  if [[ $found != "$version"[-+.]* ]]; then
    echo "Debian $suite now has $package $found instead of $version." >&2
    exit 1
  fi
  dpkg-deb --extract ./*.deb "$prefix"
  if [ -d "$prefix/usr/sbin" ]; then ln -s usr/sbin "$prefix/bin"; else ln -s usr/bin "$prefix/bin"; fi
  rm -rf "$prefix/apt"
elif ! micromamba create --yes --prefix "$prefix" --override-channels --channel conda-forge "$package=$version" > /dev/null; then
  rm -rf "$prefix"
  echo "To list the available versions, run: micromamba search -c conda-forge $package" >&2
  exit 1
fi
sync --file-system "$prefix"
touch "$prefix/.complete"
