"""An agent that is killed sends nothing again that the log has acknowledged, so a deleted topic's events stay deleted."""
from tests.agent.quiet_site_test import PATIENCE, SiteCase


class KilledSite(SiteCase):
    def deliver(self, number):
        self.agent.deliver({'stream': 'doors', 'device': 'hall', 'n': number}, PATIENCE)

    def test_the_next_topic_of_a_name_gets_no_event_of_the_deleted_one(self):
        self.stack.start()
        self.start_agent(self.bin)
        self.deliver(1)
        self.agent.close()
        self.cloud.run('topic', 'delete', 'doors', '--yes')
        self.cloud.topic('doors', partitions=3)
        self.start_agent(self.bin)
        self.agent.write({'stream': 'doors', 'device': 'hall', 'n': 2})
        self.until(lambda: '"n":2' in self.cloud.run('consume', 'doors', '--values').stdout, 'the new event arrives')
        self.assertNotIn('"n":1', self.cloud.run('consume', 'doors', '--values').stdout)
