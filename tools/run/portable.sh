# Part of ./run: builds and tests the agent's archives, which deploy/portable/README.md describes.

declare -A triplets=([armhf]=arm-linux-gnueabihf [arm64]=aarch64-linux-gnu [amd64]=x86_64-linux-gnu)
# The folders of tests/unit whose code is in the agent.
agent_tests="edge-agent/adapters edge-agent/commands edge-agent/manage edge-agent/proxy edge-agent/upgrade common/base
  common/config common/enrol common/http common/io common/json common/mqtt common/mqtt/io common/net common/record
  common/release common/sasl common/text common/uplink common/window"

package_portable() {
  local words=("$@") processors="armhf arm64 amd64" bin="" action=build_portable out=build/packages/portable processor
  while [ $# != 0 ]; do
    case "$1 ${2:-}" in
      "--portable "*) ;;
      "--test "*) action=test_portable ;;
      "--build-tests "*) action=compile_portable_tests ;;
      "--arch amd64" | "--arch arm64" | "--arch armhf") processors=$2; shift ;;
      "--bin "?*) bin=$2; shift; [ -x "$bin/edgelog-agent" ] || refuse "no programs in $bin" ;;
      *) refuse "unknown arguments: $*" ;;
    esac
    shift
  done
  if [ -n "$bin" ]; then
    [ ${#words[@]} = 3 ] || refuse "--bin is for this machine's processor, and builds no tests"
    packages_late=libargon2-1 need base late
    stage "packing" awaited "$python" deploy/portable/pack.py --bin "$bin" --out "$out" >&2
  elif [ -z "${EDGELOG_CHROOT:-}" ]; then
    need chroot
    EDGELOG_JOBS=$jobs awaited debian/chroot.sh 13 portable ./run package "${words[@]}"
    return
  else
    need_for_portable $processors
    for processor in $processors; do "$action" "$processor" "$out"; done
    [ "$action" != test_portable ] || { verdict; return; }
    [ "$action" = build_portable ] || return 0
  fi
  du -h "$out"/*.tar.gz >&2
  echo "$out"
}

need_for_portable() {  # need_for_portable PROCESSOR...
  local processor package
  for processor in "$@"; do
    dpkg --add-architecture "$processor"
    packages_portable+=" g++-${triplets[$processor]//_/-}"
    for package in $libraries_portable; do packages_portable+=" $package:$processor"; done
  done
  # The archives carry these libraries to sites that nothing else updates.
  sed 's/ trixie /-security trixie-security /' /etc/apt/sources.list >/etc/apt/sources.list.d/security.list
  { apt_get update --error-on=any && apt_get upgrade; } ||
    say "== apt could not fetch Debian's updates (see $apt_log); the archives may lack security fixes"
  need portable
  # It cannot be installed for two processors at once, and only its headers are needed.
  [ -e "$unpacked/prometheus-cpp-dev" ] || unpack prometheus-cpp-dev
}

# The archive and the tests share a folder, so the tests run the very code that is shipped.
compile_portable() {  # compile_portable PROCESSOR TARGET...
  local folder=build/portable-$1
  mkdir -p "$folder"
  if [ ! -e "$folder/build.ninja" ] || [ cmake/portable.cmake -nt "$folder/CMakeCache.txt" ]; then
    stage "configuring for $1" awaited cmake --fresh -G Ninja -B "$folder" --toolchain cmake/portable.cmake \
      "-DEDGELOG_TRIPLET=${triplets[$1]}" --log-level=WARNING >&2
  fi
  stage "building for $1" compile "portable-$1" -k 0 "${@:2}"
}

build_portable() {  # build_portable PROCESSOR OUT
  compile_portable "$1" edgelog-agent
  rm -f "$2"/edgelog-agent-*-"$1".tar.gz
  stage "packing for $1" awaited "$python" deploy/portable/pack.py --bin "build/portable-$1/bin" --processor "$1" --out "$2" >&2
}

compile_portable_tests() {  # compile_portable_tests PROCESSOR
  compile_portable "$1" test_sim_scenarios $(printf ' test_%s' ${agent_tests//\//_})
}

test_portable() {  # test_portable PROCESSOR
  compile_portable_tests "$1"
  # That test executes its own program, which the kernel cannot do for another processor.
  [ "$1" = "$(dpkg --print-architecture)" ] || local -x GTEST_FILTER='-*.TheWillIsSentForAKilledProcess*'
  stage "unit tests for $1" ctest_stage "portable-$1" unit -j "$jobs" --timeout 7200 \
    -R "^unit\.($(printf '%s|' $agent_tests)edge-agent\.scenarios)\$" || true
}
