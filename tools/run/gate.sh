# Part of ./run: the gate of a release. Each of its parts runs by itself, and gate.py records what has passed.

upgrade_suites='^(debian\.|e2e\.(upgrade|last_release):)'

gate_short() {
  build_or_fail release all benchmarks && prepare_suites release || return 1
  pool_tests "$slots_per_core" release "unit|sim"
  pool_tests "$slots_per_core" release "seeds|compat|lint|full"
  pool_tests 1 release/suites "first|check"
}

gate_sanitized() {
  build_or_fail dev all && prepare_suites dev || return 1
  pool_tests "$slots_per_core" dev "unit|compat"
  pool_tests 2 dev/suites "first|check"
}

gate_long() {
  prepare_suites release && build_or_fail release test_power_cuts test_edge-agent_adapters benchmarks || return 1
  pool_tests 1 release/suites gate -E "$upgrade_suites"
}

gate_upgrade() { prepare_suites release && pool_tests 1 release/suites gate -R "$upgrade_suites"; }

# They run by the clock, so they get the processor to themselves.
gate_seeds() { build_or_fail release programs simulators && try_new_seeds; }

gate() {  # gate PART [PATTERN]
  export CI=true EDGELOG_GATE=$PWD EDGELOG_GATE_PART=$1
  "$python" tools/run/gate.py begin "${@:2}" || exit 2
  trap '"$python" tools/run/gate.py end $SECONDS 1 >&2 || true' EXIT
  empty_pool
  "gate_$1" || true
  run_pool "the gate's part $1"
  trap - EXIT
  "$python" tools/run/gate.py end $SECONDS "$failed" >&2 || [ "$failed" != 0 ] ||
    note_failure "a suite passed only at a second try: fix the cause, then run ./run test --gate $1 SUITE"
}
