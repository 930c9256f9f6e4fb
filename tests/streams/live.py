"""A test with a broker of its own, and a consumer that applies corrections as the manual describes."""

import json
import sys
from pathlib import Path

from stage import Results, Stage

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
import harness

# isort: split
import logs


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


def log_name(name):
    if name == 'apache-kafka':
        try:
            logs.kafka.jars()
        except logs.kafka.Unavailable as why:
            harness.skip(str(why))
    return name


def add_log_argument(parser):
    parser.add_argument('--log', type=log_name, choices=logs.LOGS, default='cloud-broker')


class TestCase(harness.TestCase):
    def open_log(self):
        log = logs.LOGS[self.args.log](self.bin, self.folder / 'log', harness.free_port(), harness.free_port())
        self.addCleanup(log.stop)
        log.start()
        return log

    def open_stage(self, log, name='stage'):
        stage = Stage(self.bin, self.folder / name, log, harness.free_port())
        self.addCleanup(lambda: [instance.kill() for instance in stage.instances])
        return stage
