# Part of ./run: runs stages of tests through ctest, and counts their results.

passed=0 failed=0 skipped=0
failures=""  # a summary of each, for the end of the run

note_failure() { failed=$((failed + 1)) failures+=$1$'\n\n'; }  # note_failure SUMMARY

# Paho up to 1.3.13 ignores no_proxy. Tests keep only the proxies that their downloads may need.
without_proxies() {  # without_proxies "label|label": prints arguments of env
  case "$1" in full | *gate) ;; unit*) echo -u http_proxy -u https_proxy ;; *) echo -u http_proxy ;; esac
}

# Sets `ctest` to a command and `report` to the file that it writes.
prepare_ctest() {  # prepare_ctest FOLDER "label|label" [ctest flags]; the folder is below build/
  report="$PWD/build/$1/ctest-${2//|/-}.xml"
  rm -f "$report"
  ctest=(env $(without_proxies "$2") ctest --test-dir "build/$1" -L "^($2)\$" --output-on-failure --no-tests=error
    --output-junit "$report" --test-output-size-passed 100000 --test-output-size-failed 1000000
    --test-output-truncation middle "${@:3}")
}

count_report() {  # count_report REPORT EXIT-CODE
  local counts p f s
  [ -f "$1" ] && counts=$("$python" tools/count_tests.py "$1") || { note_failure "ctest left no readable $1"; return 1; }
  read -r p f s <<<"$counts"
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
  [ "$f" = 0 ] || failures+=${counts#*$'\n'}$'\n\n'
  [ "$2" = 0 ] || [ "$f" -gt 0 ] || note_failure "ctest exited with $2, though $1 names no failed test"
  [ "$2" = 0 ] && [ "$f" = 0 ]
}

ctest_stage() {  # ctest_stage FOLDER "label|label" [ctest flags]
  local ctest report code=0
  prepare_ctest "$@"
  awaited "${ctest[@]}" >&2 || code=$?
  count_report "$report" $code
}

# The same in the background. end_beside waits for it and shows its output.
begin_beside() {  # begin_beside NICENESS FOLDER "label|label" [ctest flags]
  local ctest report
  prepare_ctest "${@:2}"
  beside_report=$report
  set -m
  nice -n "$1" "${ctest[@]}" </dev/null >"$report.log" 2>&1 &
  beside=$!
  set +m
}

end_beside() {
  local code=0
  awaited tail -n +1 -f "--pid=$beside" "$beside_report.log" >&2 || true
  wait "$beside" || code=$?
  beside=""
  count_report "$beside_report" $code
}

# pytest finds the Python tests and writes their suites into build/PRESET/suites, where ctest runs them.
find_suites() {  # find_suites PRESET
  awaited "${module[@]}" pytest -q tests "--bin=build/$1/bin" "--write-suites=build/$1/suites" >"build/$1/suites.log" 2>&1 ||
    { cat "build/$1/suites.log" >&2; note_failure "pytest cannot collect the tests: see build/$1/suites.log"; return 1; }
}

suites_stage() { find_suites "$1" && ctest_stage "$1/suites" "${@:2}"; }  # suites_stage PRESET "tier|tier" [ctest flags]

# sanitized FOLDER COMMAND...: a report counts as a failure in whichever process it was made; many are killed, or end
# where nobody asks for their code. What is suppressed is third parties', each with its reason: tests/tsan.supp.
sanitized() {
  local reports="$PWD/build/$1/reports" open code=0
  shift
  # Some tests run a program as another user, to whom the checkout may be closed.
  open=$(mktemp -d) && chmod 755 "$open" && mkdir -m 1777 "$open/reports" && install -m 644 tests/tsan.supp "$open" ||
    { note_failure "cannot make a temporary folder for the reports of sanitizers"; return 1; }
  # Without a symbolizer, the programs of clang name no functions, and warn of that even when they have nothing to report.
  ASAN_OPTIONS="external_symbolizer_path=/usr/bin/addr2line:log_path=$open/reports/asan${ASAN_OPTIONS:+:$ASAN_OPTIONS}" \
    UBSAN_OPTIONS="print_stacktrace=1:log_path=$open/reports/ubsan${UBSAN_OPTIONS:+:$UBSAN_OPTIONS}" \
    TSAN_OPTIONS="suppressions=$open/tsan.supp:log_path=$open/reports/tsan${TSAN_OPTIONS:+:$TSAN_OPTIONS}" \
    "$@" || code=$?
  rm -rf "$reports" && mv "$open/reports" "$reports" && rm -r "$open" ||
    { note_failure "cannot move the reports of sanitizers from $open"; return 1; }
  if [ -n "$(ls -A "$reports")" ]; then
    say "sanitizer reports: $reports"
    head -40 "$reports"/* >&2
    note_failure "sanitizer reports: $reports"
    return 1
  fi
  return $code
}

# How many suites may run at most; admit.py starts fewer on a busy processor. Each needs a network of its own.
side_by_side() {  # side_by_side SUITES-PER-CORE
  if tests/alone.sh --possible 2>/dev/null; then echo $((jobs * $1)); else echo 1; fi
}

build_or_fail() { build "$@" || { note_failure "./run build $* failed"; return 1; }; }

# The last line, alone, on stdout: CI reads it.
verdict() {
  # CI may show only the end of its log, so there ./run check also repeats the failures of the ./run test before it.
  local kept=build/failures-of-test.txt
  if [ "$command" = test ]; then
    printf %s "$failures" >"$kept" || true
  elif [ "${CI:-}" = true ] && [ -s "$kept" ]; then
    failures=$(sed 's/^[^ ]/in the last .\/run test, &/' "$kept")$'\n\n'$failures
  fi
  [ -z "$stage_times" ] || printf '== what each stage took\n%8s %12s\n%s' seconds 'of processor' "$stage_times" >&2
  [ -z "$failures" ] || { say "== what failed"; "$python" tools/failures.py repeat <<<"$failures" >&2 || true; }
  echo "$passed passed, $failed failed, $skipped skipped"
  [ "$failed" = 0 ]
}
