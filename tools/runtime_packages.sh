#!/bin/sh
# runtime_packages.sh BIN...: the Debian packages whose shared libraries these programs load. The names differ from
# release to release, so they are asked for instead of listed. The C++ runtime in lib/edgelog is ours.
set -eu
ldd "$@" | awk '/=> \// && !/\/lib\/edgelog\//{print $3}' | sort -u | while read -r library; do
  # With its folder, because a 32-bit library can have the same name.
  real=$(readlink -f "$library")
  dpkg-query -S "*/$(basename "$(dirname "$real")")/$(basename "$real")" | head -n 1 | cut -d: -f1
done | sort -u
