# Part of ./run: what ./run test, check and lint run, and in which order.

# Real processes mostly wait, so they run while the unit tests compile.
test_short() {  # test_short PRESET
  build_or_fail "$1" programs || return 0
  ! find_suites "$1" || begin_beside 0 "$1/suites" first -j "$(side_by_side 2)"
  if build_or_fail "$1" all; then
    stage "unit tests and simulators" ctest_stage "$1" "unit|sim" -LE '^slow$' -j "$((jobs + 1))" || true
  fi
  [ -z "$beside" ] || stage "one real path through each program" end_beside || true
}

# Lint and the seeds only compute, so they take the processor time that the real processes and the last build leave.
check() {  # check PRESET
  if build_or_fail "$1" all slow_tests benchmarks && prepare_lint; then
    stage "slow unit tests, and the gateway with a real broker" ctest_stage "$1" "slow|compat" -j "$jobs" || true
    begin_beside 10 "$1" "lint|seeds" -j "$jobs"
    stage "real processes and clients that we did not write" suites_stage "$1" check -j "$(side_by_side 4)" || true
  fi
  if build_or_fail dev decoders; then
    stage "decoders, sanitized" sanitized dev ctest_stage dev decoders -j "$jobs" || true
  fi
  [ -z "$beside" ] || stage "lint, and seeds that once failed" end_beside || true
}

googletest_of() {  # googletest_of PATH: prints that folder's program, if it has one
  local folder=${1%/}
  case "$folder" in
    tests/sim/scenarios) echo test_sim_scenarios ;;
    tests/sim/runner_tests) echo test_sim_runner ;;
    tests/sim/cluster/scenarios) echo test_cluster_scenarios ;;
    tests/sim/power_cuts | tests/property) echo "test_${folder##*/}" ;;
    tests/unit/*) folder=${folder#tests/unit/}; echo "test_${folder//\//_}" ;;
  esac
}

test_one() {  # test_one PRESET PATH ARGUMENT...
  local program
  program=$(googletest_of "$2")
  if [ -z "$program" ]; then
    build "$1" programs test_helpers || exit 1
    program=${2%.py}
    [[ $2 != *.py || $2 = *_test.py ]] || exec "${module[@]}" "${program//\//.}" --bin "build/$1/bin" "${@:3}"
    exec "${module[@]}" pytest "--bin=build/$1/bin" "${@:2}"
  fi
  build "$1" "$program" || exit 1
  [[ $("build/$1/tests/$program" "${@:3}" --gtest_list_tests) = *$'\n  '* ]] ||
    { say "no test of $2 matches ${*:3}; --gtest_list_tests lists them"; exit 1; }
  exec "build/$1/tests/$program" "${@:3}"
}

# Lint reads the units and the commands of the preset release.
prepare_lint() { build_or_fail release headers_optimised headers_hot headers_tests; }

lint() {
  local bad=0 check code
  for check in layers bans sizes format headers floor gcc python web tidy; do
    code=0
    stage "lint: $check" awaited "$python" "tools/check_$check.py" >&2 || code=$?
    [ $code = 0 ] || bad=1
  done
  return $bad
}

format_sources() {
  stage "formatting C++" awaited "$python" tools/check_format.py --fix
  stage "formatting Python" awaited "$python" tools/check_python.py --fix
  stage "formatting JavaScript" awaited "$python" tools/check_web.py --fix
}
