# Part of ./run: configures and compiles a preset.

run_cmake() {  # run_cmake PRESET OPTION...
  local log="build/$1/configure.log" fresh=()
  # CMake refuses the cache of a checkout that was moved or copied.
  [ "$(sed -n 's/^CMAKE_HOME_DIRECTORY:INTERNAL=//p' "build/$1/CMakeCache.txt" 2>/dev/null)" -ef . ] || fresh=(--fresh)
  awaited cmake --preset "$@" "${fresh[@]}" >"$log" 2>&1 || { tail -40 "$log" >&2; return 1; }
  sed -n 's/^-- \(Preferring Debian\)/   \1/p' "$log" >&2
}

# ccache fails every compilation if it cannot write its folder, as for a user without a home.
find_room_for_ccache() {
  local folder
  [ -z "${CCACHE_DIR:-}" ] && folder=$(ccache --get-config cache_dir 2>/dev/null) || return 0
  if ! writable "$folder"; then
    say "== $folder is not writable; ccache uses build/ccache"
    export CCACHE_DIR=$PWD/build/ccache
  fi
}

# A build folder has the tests' targets once a command has needed them, and for as long as their packages are installed.
with_tests() {  # with_tests PRESET
  [ "$1" != package ] || return 1
  ${tests_wanted:-false} || { grep -qs '^EDGELOG_TESTS:.*=ON' "build/$1/CMakeCache.txt" && [ -z "$(absent $packages_test)" ]; }
}

# Ninja notices changed CMake files, but neither a changed preset nor new libraries. In a copy of the checkout it would
# compile the original's sources.
configure() {
  local preset=$1 tests=OFF inputs
  ! with_tests "$preset" || tests=ON
  if ! writable "build/$preset"; then
    say "cannot write $PWD/build/$preset: it needs free space, and must belong to this user (did root build here before?)"
    return 1
  fi
  inputs="$tests $PWD ${LD_LIBRARY_PATH:-}"
  inputs+=" $({ cat CMakePresets.json /var/lib/dpkg/status; ls "$unpacked" /usr/local/{include,lib}; } 2>/dev/null | cksum || true)"
  if [ -f "build/$preset/build.ninja" ] && [ "$(cat "build/$preset/configured" 2>/dev/null)" = "$inputs" ]; then return; fi
  # A package's headers keep their old times, so Ninja would not notice that an upgrade has outdated the precompiled ones.
  rm -f "build/$preset"/CMakeFiles/headers_*.dir/cmake_pch.hxx.[gp]ch
  stage "configuring $preset" run_cmake "$preset" -DEDGELOG_WERROR=OFF "-DEDGELOG_TESTS=$tests" \
    -DEDGELOG_DEBIAN_ONLY=ON && echo "$inputs" >"build/$preset/configured"
}

run_ninja() {  # run_ninja JOBS PRESET TARGET...; Ninja itself, since cmake --build does not pass on a SIGTERM
  local log="build/$2/build.log" code=0
  [ "${CI:-}" != true ] || "$python" tools/run/compiler_warnings.py repeat "build/$2"
  # A compiler spends much of its time in page faults, unless its heap grows in large steps and in huge pages.
  GLIBC_TUNABLES=${GLIBC_TUNABLES:-glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864} \
    awaited "$python" tools/run/progress.py "build/$2" -j "$1" "${@:3}" || code=$?
  if ! "$python" tools/run/compiler_warnings.py note "build/$2" && [ "${CI:-} $code" = "true 0" ]; then
    say "with CI=true these warnings are errors; $log has their context"
    return 1
  fi
  [ $code != 0 ] || return 0
  [ -t 2 ] || grep -E -A15 '^FAILED|error:' "$log" | head -80 >&2 || tail -40 "$log" >&2
  return 1
}

oom_kills() { cat /proc/vmstat 2>/dev/null | grep '^oom_kill ' || true; }

name_full_disks() {
  local folder free_mib
  for folder in "$PWD/build" "${TMPDIR:-/tmp}"; do
    free_mib=$(df -Pm "$folder" 2>/dev/null | awk 'NR == 2 { print $4 }' || true)
    [ "${free_mib:-500}" -ge 500 ] || say "only $free_mib MiB are free in $folder; make room for 2 GiB and run this again"
  done
}

# GCC reports a lack of memory only as "Killed", and on a terminal there is no log to search: ask the kernel.
compile() {  # compile PRESET TARGET...
  local count=$jobs kills
  find_room_for_ccache
  while kills=$(oom_kills); ! run_ninja "$count" "$@"; do
    if [ "$kills" = "$(oom_kills)" ]; then
      name_full_disks
      return 1
    elif [ "$count" = 1 ]; then
      say "the kernel killed a process for lack of memory, even with one job; the compiler needs 1.5 GiB: add memory or swap"
      return 1
    fi
    count=$((count / 2))
    say "== the kernel killed a process for lack of memory; continuing with EDGELOG_JOBS=$count"
  done
}

build() {  # build PRESET [TARGET...]; without a target, release builds its programs and the others everything
  local targets=("${@:2}") lock code=0
  [ "$*" != release ] || targets=(programs)
  writable "build/$1" || { configure "$1"; return; }  # which says why not
  exec {lock}<"build/$1"  # two Ninjas in one folder spoil each other's files
  flock -n "$lock" || stage "waiting for another ./run that builds in build/$1" awaited flock "$lock"
  configure "$1" && stage "building $1${2:+: ${*:2}}" compile "$1" "${targets[@]}" || code=$?
  exec {lock}<&-
  return $code
}
