# Part of ./run: what ./run sim and ./run e2e start.

simulators="edge refill commands broker cluster transactions tiered groups restore operator"

# In the gate, gate.py remembers each simulator that has passed.
try_new_seeds() {  # try_new_seeds [ARGS of edgelog-sim]
  local kind record=()
  for kind in $simulators; do
    [ -z "${EDGELOG_GATE:-}" ] || record=("$python" tools/run/gate.py run "sim.$kind.new")
    if stage "new seeds of $kind" awaited "${record[@]}" build/release/bin/edgelog-sim "$kind" --new-seeds --jobs "$jobs" "$@" >&2; then
      passed=$((passed + 1))
    else
      note_failure "new seeds of $kind failed; its output above names them"
    fi
  done
}

sim() {
  [ "${1:-}" != history ] || exec "${module[@]}" tests.history.run "${@:2}"  # It builds the programs unless it gets --bin.
  build release simulators || exit 1
  case "${1:-}" in
    "") stage "simulators: seeds" ctest_stage release "sim|seeds|full" -R '^sim\.' -j "$jobs" ;;
    --new-seeds) try_new_seeds "${@:2}"; verdict ;;
    --mutants) exec "$python" tests/sim/mutants/run.py "${@:2}" ;;
    *) exec build/release/bin/edgelog-sim "$@" ;;
  esac
}

# A scenario of ./run e2e is either files for pytest, or a program with a command line of its own.
e2e_files() {
  case "$1" in
    restore | tiered) echo "tests/broker/$1_test.py" ;;
    commands) echo tests/e2e/commands_test.py ;;
    upgrade) echo tests/e2e/fleet_upgrade_test.py ;;
    hubs) echo tests/e2e/hubs_test.py ;;
    bacnet) echo tests/agent/bacnet_test.py ;;
    fleet) echo tests/cli/managed_fleet_test.py tests/watch/smoke_alarm_test.py ;;
  esac
}

e2e_program() {
  case "$1" in
    cluster) echo tests.broker.cluster ;;
    servers) echo tests.e2e.servers ;;
    lake) echo tests.lake.house ;;
    *) echo tests.e2e.run ;;
  esac
}

e2e() {
  local files program word words=() names=""
  files=$(e2e_files "${1:-}") program=$(e2e_program "${1:-}")
  if [ -z "$files" ]; then
    [ "$program" = tests.e2e.run ] || shift
    exec "${module[@]}" "$program" "$@"
  fi
  for word in "${@:2}"; do  # CLASS and CLASS.TEST select tests.
    if [[ $word = [A-Z]* && $word != */* ]]; then names+="${names:+ or }(${word//./ and })"; else words+=("$word"); fi
  done
  [[ " $* " = *" --bin"* ]] || build release programs
  exec "${module[@]}" pytest -v $files ${names:+-k "$names"} "${words[@]}"
}
