"""Ends a run of pytest with the reason for each skip, and the line "N passed, N failed, N skipped"."""

from collections import Counter

import pytest

from tests.support import harness


class Tally:
    """A plugin for pytest. A test that runs a scenario program counts as the cases of that program."""

    def __init__(self):
        self.counts, self.reasons, self.file_skipped = Counter(), [], False

    def count(self, report):
        self.counts[report.outcome] += 1
        if report.skipped:
            self.reasons.append(report.longrepr[2].removeprefix('Skipped: '))

    def pytest_collectreport(self, report):
        self.file_skipped |= report.skipped
        if not report.passed:
            self.count(report)

    def pytest_runtest_logreport(self, report):
        if report.passed and isinstance(report, pytest.SubtestReport):  # Its test counts.
            return
        if not report.passed or (report.when == 'call' and not harness.cases_of_programs):
            self.count(report)
        self.counts.update(harness.cases_of_programs)
        harness.cases_of_programs.clear()

    def pytest_sessionfinish(self, session, exitstatus):
        if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and self.file_skipped:
            session.exitstatus = pytest.ExitCode.OK
        elif exitstatus != pytest.ExitCode.OK and not self.counts['failed']:
            self.counts['failed'] = 1

    def pytest_unconfigure(self, config):
        if not (config.option.write_suites or config.option.collectonly or config.option.help):
            print(*(f'SKIPPED: {reason}\n' for reason in self.reasons), sep='', end='')
            print(', '.join(f'{self.counts[outcome]} {outcome}' for outcome in ('passed', 'failed', 'skipped')))
