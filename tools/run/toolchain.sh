# Part of ./run: finds the compilers and interpreters, or takes them from conda-forge. Debian's own are older.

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

conda_triplet=$(uname -m)-conda-linux-gnu
package_of_gcc() { echo "gxx_impl_linux-$(uname -m | sed 's/x86_64/64/')=$1"; }  # package_of_gcc VERSION

# With --sysroot=/ it uses Debian's headers and libraries instead of conda's.
fetch_gcc() {
  local name
  fetch_tool gcc-16 "$(package_of_gcc 16)" || return 1
  for name in gcc g++ cc c++; do offer gcc-16 $name "$conda_triplet-$name" --sysroot=/; done
  for name in gcc-ar gcc-nm gcc-ranlib; do offer gcc-16 $name "$conda_triplet-$name"; done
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
  has_version 16 g++ -dumpversion || { fetch_gcc && PATH=$toolchains/gcc-16/offered:$PATH; } || exit 3
  has_version 4.4 cmake --version || { fetch_cmake && PATH=$toolchains/cmake-4.4/offered:$PATH; } || exit 3
}

# Only some tests and checks need the following. Without them those skip, which with CI=true is a failure.
use_optional() {  # use_optional "OLDEST COMMAND..." FOLDER PACKAGE... -- PROGRAM...
  local words=("${@:3}") count=0 program
  ! has_version $1 || return 0
  while [ "${words[count]}" != -- ]; do count=$((count + 1)); done
  if ! command -v micromamba >/dev/null && [ ! -e "$toolchains/$2/complete" ]; then
    say "== some tests need ${words[*]:0:count}; install that, or put micromamba on the PATH, with which ./run fetches it"
    return 0
  fi
  fetch_tool "$2" "${words[@]:0:count}" || return 0
  for program in "${words[@]:count+1}"; do offer "$2" "$program" "$program"; done
  PATH=$toolchains/$2/offered:$PATH
}

use_node() { use_optional "26 node --version" node-26 nodejs=26 -- node npm npx; }
use_java() { use_optional "25 javac --version" java-25 openjdk=25 -- java javac keytool; use_optional "3 mvn --version" maven maven -- mvn; }
use_go() { use_optional "1.27 go version" go-1.27 go=1.27 -- go; }

# The oldest compiler that the agent allows; see tools/check_floor.py. On Debian 13 it is the system's.
use_gcc_of_agent() {
  ! command -v g++-14 >/dev/null && command -v micromamba >/dev/null || return 0
  fetch_tool gcc-14 "$(package_of_gcc 14)" || return 0
  offer gcc-14 g++-14 "$conda_triplet-g++" --sysroot=/
  PATH=$toolchains/gcc-14/offered:$PATH
}

# Tests and tools run in an environment of their own. What packages install, and the demo, runs on Debian's Python.
make_python() {  # make_python FOLDER
  local version base
  version=$(<.python-version) base=python$version
  if ! "$base" -c 'import ensurepip' 2>/dev/null; then
    command -v micromamba >/dev/null ||
      { say "the tests need $base on the PATH, or micromamba, with which ./run fetches it from conda-forge"; return 1; }
    fetch_tool "python-$version" "python=$version" || return 1
    base=$toolchains/python-$version/bin/$base
  fi
  "$base" -m venv --clear "$1" &&
    "$1/bin/pip" install --quiet --disable-pip-version-check --no-deps --only-binary :all: -r tests/requirements.txt >&2 &&
    touch "$1/complete"
}

folder_of_test_python() { echo "$toolchains/tests-$(cksum .python-version tests/requirements.txt | cksum | cut -d' ' -f1)"; }

use_test_python() {
  local folder
  folder=$(folder_of_test_python)
  [ -e "$folder/complete" ] || stage "installing the Python packages of the tests into $folder" make_python "$folder" || exit 3
  python=$folder/bin/python3
  module=(env "PYTHONPATH=$PWD:$PWD/deploy" "$python" -m)
  [[ $PATH = "$folder/bin:"* ]] || PATH=$folder/bin:$PATH
}
