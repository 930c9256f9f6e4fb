"""Keeps the current results of a windowed query in SQLite: read_results.py BROKERS TOPIC FILE"""

import json
import sqlite3
import sys

from confluent_kafka import Consumer, KafkaException

brokers, topic, file = sys.argv[1:]
database = sqlite3.connect(file)
database.execute('CREATE TABLE IF NOT EXISTS results (query, key, start_ms, row, value, PRIMARY KEY (query, key, start_ms, row))')
# Each file has a group of its own, so a new one is filled from the start.
database.execute("CREATE TABLE IF NOT EXISTS reader AS SELECT 'analyst-' || hex(randomblob(4)) AS name")
(group,) = database.execute('SELECT name FROM reader').fetchone()
consumer = Consumer({
    'bootstrap.servers': brokers, 'group.id': group, 'auto.offset.reset': 'earliest',
    'isolation.level': 'read_committed', 'enable.auto.offset.store': False})  # fmt: skip
consumer.subscribe([topic])
while True:
    if (record := consumer.poll(1)) is None:
        continue
    if record.error():
        raise KafkaException(record.error())
    result, headers = json.loads(record.value()), dict(record.headers())
    place = headers['edgelog.query'].decode(), (record.key() or b'').decode(), result['window_start_ms']
    row = int(headers.get('edgelog.row', 0))
    with database:
        if row == 0:  # It replaces all earlier rows of its query, key and window.
            database.execute('DELETE FROM results WHERE query = ? AND key = ? AND start_ms = ?', place)
        if not result.get('retracted'):
            database.execute('REPLACE INTO results VALUES (?, ?, ?, ?, ?)', (*place, row, json.dumps(result)))
    consumer.store_offsets(record)
