"""What the tests of the command and the console share: one installation for each file, and records of the fleet."""

import json
import time

from tests.support import harness
from tests.support.installation import SECONDS, Installation

ROOT = harness.ROOT

BASE = 23_100


def now_ms():
    return int(time.time() * 1000)


def until(probe, what, seconds=SECONDS):
    return harness.until(probe, what, seconds)


def report(agent, *, seen, online=True, received=0, sent=0, state='flowing', topics=('doors',), **more):
    """A record of edgelog.fleet whose backlog, if it has one, is an hour old. `more` are further fields."""
    streams = [
        {
            'topic': topic,
            'oldest': sent,
            'newest': received,
            'acknowledged': sent,
            'backlog': received - sent,
            'bytes': 40 * (received - sent),
            'oldest_ms': seen - 3_600_000 if received > sent else -1,
            'state': state,
        }
        for topic in topics
    ]
    return {
        'key': agent,
        'value': json.dumps(
            {
                'v': 1,
                'agent': agent,
                'online': online,
                'since_ms': seen - 60_000,
                'seen_ms': seen,
                'gateway': 'edgelog-gateway-1',
                'software': '0.1.0',
                'agent_time_ms': seen,
                'clock_trusted': True,
                'disk_free_bytes': 1 << 33,
                'streams': streams,
                **more,
            }
        ),
    }


def site_report(agent, site):
    """A record of edgelog.sites in which the agent of report() names its site."""
    return {
        'key': f'report/{agent}',
        'value': json.dumps({'v': 1, 'received_ms': now_ms(), 'report': {'version': '0.1.0', 'run': '1', 'site': site}}),
    }


class SharedInstallation(Installation):
    """It exists before the options are known, so that a file can import it."""

    def __init__(self):
        pass

    def opened(self, bin_dir, log='cloud-broker'):
        super().__init__(bin_dir, log, BASE)
        return self


world = SharedInstallation()
