#!/usr/bin/env python3
"""count_tests.py REPORT.xml: "passed failed skipped" of a ctest JUnit report. A test that is a GoogleTest or unittest
program, or ends with a line "N passed, N failed, N skipped", counts by its cases; any other counts as one. With CI=true a
skip counts as a failure, unless tests/skips.toml lists its reason. A summary of each failed test follows the counts."""
import os
import re
import sys
import tomllib
import xml.etree.ElementTree as xml
from pathlib import Path

import failures

ALLOWED_SKIPS = tomllib.loads((Path(__file__).parents[1] / 'tests/skips.toml').read_text())


def counts(status, output):
    if own := re.findall(r'^(\d+) passed, (\d+) failed, (\d+) skipped$', output, re.M):
        passed, failed, skipped = map(int, own[-1])
        return passed, failed or int(status == 'fail'), skipped
    if status == 'fail':
        bad = re.search(r'^\[  FAILED  \] (\d+) tests?, listed below', output, re.M)
        good = re.search(r'^\[  PASSED  \] (\d+) tests?', output, re.M)
        return int(good[1]) if good else 0, int(bad[1]) if bad else 1, 0
    if status != 'run':
        return 0, 0, 1
    if good := re.search(r'^\[  PASSED  \] (\d+) tests?', output, re.M):
        left = re.search(r'^\[  SKIPPED \] (\d+) tests?', output, re.M)
        return int(good[1]), int(good[1] == '0' and not left), int(left[1]) if left else 0  # It may have selected nothing.
    if ran := re.search(r'^Ran (\d+) tests? in ', output, re.M):
        left = re.search(r'skipped=(\d+)', output)
        left = int(left[1]) if left else 0
        return int(ran[1]) - left, 0, left
    return 1, 0, 0


def main():
    total, summaries = [0, 0, 0], []
    for case in xml.parse(sys.argv[1]).getroot().iter('testcase'):
        output = ''.join(part.text or '' for part in case.iter('system-out'))
        name = case.get('name')
        passed, failed, skipped = counts(case.get('status'), output)
        why = failures.summary_of_report(output) if failed else []
        reasons = re.findall(r'^.*(?:SKIP|skipped:).*$', output, re.M)
        skipped = skipped or len(reasons)  # a script that left out one of its parts
        for reason in reasons:
            print(f'  {name}: {reason.strip()}', file=sys.stderr)
        unlisted = skipped - sum(output.count(reason) for reason in ALLOWED_SKIPS.get(name.partition(':')[0], []))
        if os.environ.get('CI') == 'true' and unlisted > 0:
            print(f'  {name}: FAILED: {unlisted} skipped for a reason that tests/skips.toml does not list', file=sys.stderr)
            failed, skipped = failed + unlisted, skipped - unlisted
            why += ['tests/skips.toml does not list the reason of a skip:', *reasons]
        if failed:
            summaries.append(f'{name} failed:' + ''.join(f'\n  {line}' for line in why))
        total = [a + b for a, b in zip(total, (passed, failed, skipped))]
    print(*total)
    print(*summaries, sep='\n\n')


if __name__ == '__main__':
    main()
