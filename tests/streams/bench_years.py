"""The part `years` of bench.py: a daily average over a year of 100 sites, from the lake and from the log.

Both topics get the same records, and the log then deletes those of the first. Each round is a new process, and lasts from
its start until the last result is committed. Its memory is the peak of that process."""

import json
import re
import time
from datetime import UTC, datetime
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from procs import Process, say

from tests.bench import rounds
from tests.streams.stage import Stage, eventually, now
from tests.support import harness

DAY, DAYS = 86_400_000, 360
KEYS = [f'site-{n // 5}/room-{n % 5}' for n in range(500)]


def fill(stage: Stage, topic: str, first_day: int, per_day: int) -> None:
    stage.topic(topic)
    producer = Producer({**stage.client, 'compression.type': 'lz4', 'batch.num.messages': 1000, 'linger.ms': 100})
    for n in range(DAYS * per_day):
        value = f'{{"temperature_c":{19 + n * 37 % 101 / 10:.1f},"setpoint_c":21.0,"heating":false,"valve_percent":{n % 101}}}'
        producer.produce(topic, value, KEYS[n % len(KEYS)], timestamp=first_day + n * DAY // per_day)
        if n % 50_000 == 49_999:
            producer.flush()
    producer.flush()


def start_lake(stage: Stage, topic: str) -> Process:
    config = stage.dir / 'lake.config'
    config.write_text(
        f'brokers = {json.dumps(stage.brokers.split(","))}\nadmin = "127.0.0.1:{stage.port + 90}"\n'
        f'[lake.years]\ntopics = ["{topic}"]\nurl = "{stage.dir}/lake"\nunion_read = true\ncommit_every = "1s"\n'
        f'[lake.years.catalog]\nlisten = "127.0.0.1:{stage.port + 91}"\n'
    )
    return Process('lake', [stage.bin / 'edgelog-connect', '--config', config], stage.dir / 'lake.log').start()


def stored_until(stage: Stage, topic: str) -> int:
    folder = stage.dir / 'lake/topics' / topic / 'metadata'
    try:
        version = json.loads((folder / f'v{(folder / "version-hint.text").read_text()}.metadata.json').read_text())
    except FileNotFoundError:
        return 0
    return int(json.loads(version['properties']['edgelog.positions']).get('0', [0])[0])


def count_records(stage: Stage, topic: str) -> int:
    consumer = Consumer({**stage.client, 'group.id': 'check', 'enable.partition.eof': True})
    consumer.assign([TopicPartition(topic, 0, 0)])
    count, has_ended = 0, False
    while not has_ended:
        messages = consumer.consume(10_000, 0.2)
        has_ended = any(message.error() for message in messages)
        count += sum(json.loads(message.value())['n'] for message in messages if not message.error())
    consumer.close()
    return count


def one_round(stage: Stage, topic: str, start: int, days: int, per_day: int) -> tuple[float, float]:
    """Returns the records for each second, and the megabytes."""
    name = f'days-{len(stage.instances)}'
    lines = (
        f'from.{topic}.temperature_c = "number"',
        'window = "1d"',
        f'start = "{datetime.fromtimestamp(start / 1000, UTC).date()}"',
    )
    stage.query(name, f'SELECT key, avg(temperature_c) AS c, count(*) AS n FROM {topic} GROUP BY key', *lines)
    begin, instance = time.monotonic(), stage.start()
    harness.until(lambda: instance.json(f'/queries/{name}').get('results') == days * len(KEYS), instance.tail, 1800, pause=0.02)
    seconds = time.monotonic() - begin
    peak = re.findall(r'VmHWM:\s*(\d+)', Path(f'/proc/{instance.pid}/status').read_text())[0]
    instance.stop()
    (stage.dir / f'{name}.toml').unlink()
    assert count_records(stage, name) == days * per_day, name
    return days * per_day / seconds, int(peak) / 1024


def years(stage: Stage, records: int, quick: bool) -> dict[str, dict[str, int]]:
    per_day, end = max(records // DAYS // len(KEYS), 1) * len(KEYS), now() // DAY * DAY - DAY
    for topic in ('year_in_lake', 'year_in_log'):
        fill(stage, topic, end - DAYS * DAY, per_day)
    lake, figures = start_lake(stage, 'year_in_lake'), {}
    try:
        eventually(lambda: stored_until(stage, 'year_in_lake'), DAYS * per_day, 1800)
        eventually(lambda: 'edgelog.connect.lakes' in stage.admin.list_topics(timeout=60).topics)
        stage.delete_records('year_in_lake', DAYS * per_day)
        for title, topic, days in (
            ('log', 'year_in_log', DAYS),
            ('lake', 'year_in_lake', DAYS),
            ('tenth', 'year_in_lake', DAYS // 10),
        ):
            done = [one_round(stage, topic, end - days * DAY, days, per_day) for _ in range(1 if quick else 3)]
            rate, memory = rounds.Figure([each[0] for each in done]), max(each[1] for each in done)
            say(f'years    {days * per_day:>9,} records  {topic:16} {rate:,.0f} records/s, {memory:.0f} MB at most')
            figures[title] = {'records_per_second': round(rate.median), 'memory_mb': round(memory)}
    finally:
        lake.stop()
    log, year, tenth = figures.values()
    say(
        f'years    {year["records_per_second"] / log["records_per_second"]:.1f} times the rate of the log (goal 1); '
        f'ten times the period: {year["memory_mb"] / tenth["memory_mb"]:.2f} times the memory (goal 1)'
    )
    return figures
