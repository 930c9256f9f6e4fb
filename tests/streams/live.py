"""A test with a broker of its own, and a consumer that applies corrections as the manual describes."""

import json
import re

from tests.e2e import logs
from tests.streams.stage import Results, Stage
from tests.support import harness
from tests.support.apache_kafka import require_log


def without_zone(stderr):
    """The notes of an ad hoc query, without the line that names its time zone."""
    return re.sub(r'\Aedgelog: times are in .*\n', '', stderr)


class Current(Results):
    def __init__(self, stage, topic):
        super().__init__(stage, topic)
        self.table = {}

    def rows(self):
        """[(key, start of the window or time of the record, fields)]"""
        while messages := self.consumer.consume(10_000, 0.05):
            for message in messages:
                if not message.error():
                    self.take(message)
        return [(key, time, fields) for (key, time), rows in self.table.items() for fields in rows]

    def take(self, message):
        key, fields = (message.key() or b'').decode(), json.loads(message.value())
        self.records.append((key, dict(fields)))
        start = fields.pop('window_start_ms', None)
        rows = self.table.setdefault((key, message.timestamp()[1] if start is None else start), [])
        if start is not None and 'edgelog.row' not in dict(message.headers()):
            rows.clear()
        if not fields.get('retracted'):
            rows.append(fields)


class TestCase(harness.TestCase):
    def open_log(self, name='log'):
        require_log()
        log = logs.LOGS[self.args.log](self.bin, self.folder / name, harness.free_port(), harness.free_port())
        self.addCleanup(log.stop)
        log.start()
        return log

    def open_stage(self, log, name='stage'):
        stage = Stage(self.bin, self.folder / name, log, harness.free_port())
        self.addCleanup(lambda: [instance.kill() for instance in stage.instances])
        return stage
