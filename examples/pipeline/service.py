#!/usr/bin/python3
"""Adds fields to events or to the results of a query, exactly once. To adapt it, change the three names and more_fields().

service.py 127.0.0.1:9092                                        beside ./run up
service.py log.example.org:9093 kafka-ca.pem comfort.password    with a login; see docs/use/reading-events.md
"""

import contextlib
import json
import math
import sys
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

GROUP, INPUT, OUTPUT = 'comfort', 'room-climate', 'comfort'  # GROUP is also the login and the transactional id.


def more_fields(result: dict[str, Any]) -> dict[str, Any]:
    """The dew point, by the Magnus formula. Mould grows on a wall that is hardly warmer than that."""
    celsius, humidity = result.get('temperature_c'), result.get('humidity_percent')
    if not (isinstance(celsius, int | float) and isinstance(humidity, int | float)):
        return {}
    if not (-45 <= celsius <= 60 and 0 < humidity <= 100):
        return {}
    gamma = math.log(humidity / 100) + 17.62 * celsius / (243.12 + celsius)
    dew_point = 243.12 * gamma / (17.62 - gamma)
    return {'dew_point_c': round(dew_point, 1), 'advice': 'ventilate' if celsius - dew_point < 5 else 'fine'}


# By these headers and the order of the fields, a sink knows a result's time, and which row a correction replaces.
KEPT_HEADERS = {
    f'edgelog.{name}' for name in ('query', 'writer', 'row', 'replaces', 'correction', 'relay', 'early', 'time', 'clock', 'taken')
}


def converted(value: bytes | None) -> str | bytes | None:
    """A retraction, and whatever is no JSON object, passes unchanged."""
    try:
        result = json.loads(value or b'')
    except ValueError:
        return value
    if not isinstance(result, dict) or result.get('retracted'):
        return value
    return json.dumps(result | more_fields(result), separators=(',', ':'))


def forward(record: Message, producer: Producer) -> None:
    headers = dict(record.headers() or [])
    if 'edgelog.fence' not in headers:  # That marks a record of the transport, which is no event.
        kept = [(name, value) for name, value in headers.items() if name in KEPT_HEADERS]
        producer.produce(OUTPUT, converted(record.value()), record.key(), headers=kept, timestamp=record.timestamp()[1])


def connection(brokers: str, ca_file: str = '', password_file: str = '') -> dict[str, Any]:
    settings = {'bootstrap.servers': brokers, 'topic.metadata.refresh.interval.ms': 5_000}
    if not ca_file:
        return settings
    return settings | {
        'security.protocol': 'SASL_SSL',
        'ssl.ca.location': ca_file,
        'sasl.mechanism': 'SCRAM-SHA-512',
        'sasl.username': GROUP,
        'sasl.password': Path(password_file).read_text(encoding='utf-8-sig').strip(),
    }


def serve(consumer: Consumer, producer: Producer) -> None:
    """Any error ends the program. Its next start aborts the open transaction, and reads those results again."""
    producer.init_transactions(60)
    consumer.subscribe([INPUT])
    while True:
        records = []
        for record in consumer.consume(1000, 0.5):
            if not record.error():
                records.append(record)
            elif record.error().code() == KafkaError.UNKNOWN_TOPIC_OR_PART:
                print(f'waiting for the topic {INPUT}', file=sys.stderr)
            else:
                raise KafkaException(record.error())
        if not records:
            continue
        producer.begin_transaction()
        for record in records:
            forward(record, producer)
        producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata(), 60)
        producer.commit_transaction(60)


if __name__ == '__main__':
    if len(sys.argv) not in (2, 4) or sys.argv[1].startswith('-'):
        sys.exit(__doc__)
    settings = connection(*sys.argv[1:])
    reader = Consumer(
        {
            **settings,
            'group.id': GROUP,
            'auto.offset.reset': 'earliest',
            'enable.auto.commit': False,
            'session.timeout.ms': 10_000,
        }
    )
    with contextlib.closing(reader), contextlib.suppress(KeyboardInterrupt):
        serve(reader, Producer({**settings, 'transactional.id': GROUP, 'partitioner': 'murmur2_random'}))
