"""A simulator's death catches a deliberately wrong variant only if the variant caused it."""

from procs import write_text

from tests.sim.mutants import run as mutants
from tests.support import harness

SIMULATOR = """#!/bin/sh
ulimit -c 0
case "$3" in
  1..4) echo 'seed 2 DIED (Aborted)'; exit 1 ;;
  5..12) echo 'seed 7 FAILED: an event is lost'; exit 1 ;;
  2) {alone} ;;
esac
"""


class Deaths(harness.TestCase):
    def hunt(self, alone, seeds=4):
        write_text(self.folder / mutants.SIMULATOR, SIMULATOR.format(alone=alone)).chmod(0o755)
        return mutants.hunt(self.folder, 'edge', seeds, jobs=1)

    def test_a_crash_is_reported_with_its_cause(self):
        self.assertEqual(
            self.hunt('echo "ASSERT failed: synced (log.cc:7)" >&2; echo the trace; kill -ABRT $$'),
            (2, 'DIED of SIGABRT: ASSERT failed: synced (log.cc:7)'),
        )
        self.assertEqual(self.hunt('kill -SEGV $$'), (2, 'DIED of SIGSEGV'))

    def test_a_seed_that_passes_alone_or_is_killed_from_outside_catches_nothing(self):
        self.assertIsNone(self.hunt('exit 0'))
        self.assertIsNone(self.hunt('kill -KILL $$'))

    def test_the_search_continues_after_such_a_seed(self):
        self.assertEqual(self.hunt('exit 0', seeds=12), (7, 'FAILED: an event is lost'))
