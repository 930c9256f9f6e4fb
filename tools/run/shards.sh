# Part of ./run: the long tests of ./run test --full. Each shard builds what it needs and adds its tests to one pool, in
# which those that compute, such as fuzzers, run beside those that wait, such as the soak.

python_shards() { grep '^[a-z]' tests/shards.txt; }
fuzzers() { sed -n 's/^edgelog_fuzzer(\(\w*\).*/\1/p' tests/fuzz/CMakeLists.txt; }
fuzzers_per_shard=4 sanitized_parts=4
fuzzers_of() { fuzzers | sed -n "$((($1 - 1) * fuzzers_per_shard + 1)),$(($1 * fuzzers_per_shard))p"; }  # fuzzers_of NUMBER

shards() {
  local preset
  python_shards | cut -d' ' -f1
  printf '%s\n' unit lint used-machine
  ls tests/sim/mutants | sed -n 's/^[^.]*\.patch$/edge.&/; s/^\([^.]*\)\..*\.patch$/mutants-\1/p' | sort -u
  seq -f fuzz-%g $((($(fuzzers | wc -l) - 1) / fuzzers_per_shard + 1))
  for preset in dev tsan; do echo "$preset-unit"; seq -f "$preset-%g" $sanitized_parts; done
}

counted() { if awaited "$@" >&2; then passed=$((passed + 1)); else note_failure "$* failed"; return 1; fi; }

# Many shards need the same build. It runs, and counts as a failure, only the first time.
declare -A outcomes=()
once() {  # once COMMAND...
  local key="$*"
  if [ -z "${outcomes[$key]:-}" ]; then if "$@"; then outcomes[$key]=0; else outcomes[$key]=1; fi; fi
  return "${outcomes[$key]}"
}

pool=build/pool/CTestTestfile.cmake
add_to_pool() { "$python" tools/run/pool.py "$@" >>"$pool" || { note_failure "no tests for the pool: $*"; return 1; }; }

# A test that computes takes all slots of a core, and one that mostly waits takes one.
slots_per_core=6
pool_tests() {  # pool_tests SLOTS FOLDER "label|label" [ctest flags]
  add_to_pool tests "$1" "$2" "$(without_proxies "$3")" -L "^($3)\$" "${@:4}"
}

prepare_suites() { once build_or_fail "$1" programs test_helpers && once find_suites "$1"; }  # prepare_suites PRESET

# The suites of packages take turns on the machine's network, so none should compile during its turn. Each still asks for
# its build, and so reports by itself what cannot be built.
build_packages_of() {  # build_packages_of SHARD
  [ "$(id -u)" = 0 ] || return 0
  case "$1" in
    packages) awaited "${module[@]}" tests.debian.released ;;
    containers) ! docker info >/dev/null 2>&1 || awaited docker build --network host --tag edgelog . ;;
    packages-arm64) awaited ./run package --arch arm64 ;;
    portable-a*) awaited ./run package --portable --arch "${1#*-}" ;;
    portable-unit) awaited ./run package --portable --arch armhf --build-tests ;;
  esac >&2 || true
}

prepare_python_shard() {  # prepare_python_shard NAME
  local chosen=(-L "^shard-$1\$")
  prepare_suites release || return 1
  if [[ $(ctest --test-dir build/release/suites -N "${chosen[@]}") = *" e2e.power_cuts:"* ]]; then
    build_or_fail release test_power_cuts test_edge-agent_adapters || return 1  # That suite runs these.
  fi
  build_packages_of "$1"
  pool_tests 1 release/suites full "${chosen[@]}"
}

# A shard builds only what it runs, because the weekly workflow spreads them over new machines.
prepare_shard() {  # prepare_shard NAME CORES; the cores are for a shard that is one parallel command
  local group=${1%%-*} part=${1#*-} names
  case "$1" in
    unit) once build_or_fail release all && pool_tests $slots_per_core release full ;;
    lint) once build_or_fail release programs test_helpers && pool_tests $(($2 * slots_per_core)) release lint ;;
    used-machine) need used; counted tests/deploy/used_machine.sh ;;  # It builds, and has a pool of its own.
    mutants-*) add_to_pool command $(($2 * slots_per_core)) "$1" "$python" tests/sim/mutants/run.py --kind "$part" --jobs "$2" ;;
    fuzz-*)
      names=$(fuzzers_of "$part")
      build_or_fail fuzz $(printf ' fuzz_%s' $names) && pool_tests $slots_per_core fuzz fuzz -R "^fuzz\.(${names//$'\n'/|})\$"
      ;;
    dev-unit | tsan-unit) build_or_fail "$group" all && pool_tests $slots_per_core "$group" "unit|compat" ;;
    dev-* | tsan-*) prepare_suites "$group" && pool_tests 2 "$group/suites" "first|check" -I "$part,,$sanitized_parts" ;;
    *) prepare_python_shard "$1" ;;
  esac
}

empty_pool() { mkdir -p build/pool && : >"$pool"; }

run_pool() {  # run_pool TITLE
  [ -s "$pool" ] || return 0
  EDGELOG_LINT=all EDGELOG_FUZZ_SECONDS=600 stage "$1" sanitized pool ctest_stage pool full -j "$(side_by_side $slots_per_core)" || true
}

test_shards() {  # test_shards NAME...
  local shard cores=$(($# == 1 ? jobs : (jobs + 1) / 2))
  empty_pool
  for shard in "$@"; do stage "preparing shard $shard" once prepare_shard "$shard" "$cores" || true; done
  run_pool "the tests of $*"
}
