# Part of ./run: finds GCC 16 and CMake 4.4, or takes them from conda-forge. Debian's own are older.

toolchains=${XDG_CACHE_HOME:-${HOME:-$PWD/build}/.cache}/edgelog/toolchain
writable "$toolchains" || toolchains=$PWD/build/toolchain

is_at_least() { [ "$(printf '%s\n' "$1" "$2" | sort -V | head -1)" = "$2" ]; }  # is_at_least VERSION OLDEST
version_of() { "$@" 2>/dev/null | grep -oE -m1 '[0-9]+(\.[0-9]+)*' | head -1 || true; }  # version_of COMMAND...
has_version() { is_at_least "$(version_of "${@:2}")" "$1"; }  # has_version OLDEST COMMAND...

fetch_tool() {  # fetch_tool FOLDER PACKAGE...; an interrupted download leaves no file `complete`, and begins again
  local folder=$toolchains/$1
  [ ! -e "$folder/complete" ] || return 0
  rm -rf "$folder"
  stage "fetching ${*:2} from conda-forge into $folder" awaited micromamba create --quiet --yes --no-rc \
    --root-prefix "$toolchains/micromamba" --prefix "$folder" --override-channels --channel conda-forge "${@:2}" >&2 &&
    touch "$folder/complete"
}

# Only the named programs go on the PATH: a folder of conda has many more, which would hide Debian's.
offer() {  # offer FOLDER NAME PROGRAM [ARGUMENT...]
  local wrapper=$toolchains/$1/offered/$2
  [ ! -x "$wrapper" ] || return 0  # ccache takes a rewritten file for another compiler.
  mkdir -p "${wrapper%/*}"
  printf '#!/bin/sh\nexec "%s" %s "$@"\n' "$toolchains/$1/bin/$3" "${*:4}" >"$wrapper.$$"
  chmod +x "$wrapper.$$" && mv "$wrapper.$$" "$wrapper"
}

# With --sysroot=/ it uses Debian's headers and libraries instead of conda's.
fetch_gcc() {  # fetch_gcc VERSION
  local machine platform=64 name
  machine=$(uname -m)
  [ "$machine" = x86_64 ] || platform=$machine
  fetch_tool "gcc-$1" "gxx_impl_linux-$platform=$1" || return 1
  for name in gcc g++ cc c++; do offer "gcc-$1" $name "$machine-conda-linux-gnu-$name" --sysroot=/; done
  for name in gcc-ar gcc-nm gcc-ranlib; do offer "gcc-$1" $name "$machine-conda-linux-gnu-$name"; done
}

fetch_cmake() { fetch_tool cmake-4.4 cmake=4.4 && offer cmake-4.4 cmake cmake && offer cmake-4.4 ctest ctest; }

# Comes before apt, so that a machine without the toolchain hears of it at once.
check_toolchain() {
  local missing=""
  has_version 16 g++ -dumpversion || [ -e "$toolchains/gcc-16/complete" ] || missing="GCC 16"
  has_version 4.4 cmake --version || [ -e "$toolchains/cmake-4.4/complete" ] || missing+="${missing:+ and }CMake 4.4"
  [ -n "$missing" ] && ! command -v micromamba >/dev/null || return 0
  say "edgelog needs $missing on the PATH. Debian's packages are older."
  say "Either install them, or put micromamba on the PATH: ./run then fetches them from conda-forge into $toolchains."
  say "micromamba is a single file: https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html"
  exit 3
}

use_toolchain() {
  has_version 16 g++ -dumpversion || { fetch_gcc 16 && PATH=$toolchains/gcc-16/offered:$PATH; } || exit 3
  has_version 4.4 cmake --version || { fetch_cmake && PATH=$toolchains/cmake-4.4/offered:$PATH; } || exit 3
}
