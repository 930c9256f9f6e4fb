#!/usr/bin/python3
"""read_events.py BROKERS TOPIC: prints each event with its site, device and time. See docs/use/reading-events.md."""

import json
import sys

from confluent_kafka import Consumer

consumer = Consumer({'bootstrap.servers': sys.argv[1], 'group.id': 'read-events', 'auto.offset.reset': 'earliest'})
consumer.subscribe([sys.argv[2]])
try:
    while True:
        record = consumer.poll(1)
        if record is None:
            continue
        if record.error():
            print(record.error(), file=sys.stderr)
            continue
        if record.value() is None:  # a fence, not an event
            continue
        headers = dict(record.headers() or [])  # The values are bytes.
        site, _, device = (record.key() or b'').decode().partition('/')  # other producers may give no key
        time_ms = int(headers['edgelog.time']) if headers.get('edgelog.clock') == b'ok' else record.timestamp()[1]
        print(time_ms, site, device, json.loads(record.value()), flush=True)
except KeyboardInterrupt:
    consumer.close()
