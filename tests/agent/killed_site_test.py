"""An agent that is killed sends nothing again that the log has acknowledged, so a deleted topic's events stay deleted."""

import pytest
from procs import metrics

from tests.agent.quiet_site_test import TIMEOUT, SiteCase
from tests.support import harness


class KilledSite(SiteCase):
    def setUp(self):
        super().setUp()
        self.stack.start()
        self.start_agent()
        self.agent.deliver({'stream': 'doors', 'device': 'hall', 'n': 1}, TIMEOUT)
        self.agent.close()

    def test_the_next_run_has_no_backlog(self):
        self.stack.stop()  # Now nobody can acknowledge the event again.
        self.agent.start()
        figures = harness.until(lambda: self.agent.must_run() or metrics(self.agent.admin), 'the agent has started')
        self.assertEqual(figures['edgelog_agent_backlog_events'], 0)

    @pytest.mark.full
    def test_the_next_topic_of_a_name_gets_no_event_of_the_deleted_one(self):
        """The agent takes a minute to believe that the log went back, because the new topic has no later leader epoch."""
        self.cloud.run('topic', 'delete', 'doors', '--yes')
        self.cloud.topic('doors', partitions=3)
        self.start_agent()
        self.agent.write({'stream': 'doors', 'device': 'hall', 'n': 2})
        harness.until(
            lambda: '"n":2' in self.cloud.run('consume', 'doors', '--values').stdout,
            'the new event arrives',
            60 + 2 * TIMEOUT,
            pause=1,
        )
        self.assertNotIn('"n":1', self.cloud.run('consume', 'doors', '--values').stdout)
