"""Makes the existing topics of sources forget deleted rows. A source's own login may not change a topic."""

import json

import machine
from machine import SetupError, run, say
from texts import ETC

LAG, LAG_MS = 'max.compaction.lag.ms', 259_200_000  # as in common/rdkafka/topics.h


def limit_lag(topic: str) -> None:
    """A lag that somebody has chosen stays."""
    described = json.loads(run('edgelog', 'topic', 'describe', topic, '--json', '--timeout', '2m'))
    settings = {row['name']: row for row in described['settings']}
    if 'compact' in settings['cleanup.policy']['value'] and not settings[LAG]['overridden']:
        run('edgelog', 'topic', 'set', topic, f'{LAG}={LAG_MS}', '--yes', '--timeout', '2m')
        say(f'The topic {topic} now forgets a deleted row within a week.')


def limit_lags() -> None:
    topics = {source.get('topic', name) for name, source in machine.read_toml(ETC / 'connect.toml').get('source', {}).items()}
    if not topics:
        return
    try:
        for topic in sorted(topics & set(run('edgelog', 'topic', 'list', '--names', '--timeout', '2m').split())):
            limit_lag(topic)
    except SetupError as refusal:
        say(f'Warning: the topics of sources may keep deleted rows; `edgelog status` names them. {refusal}')
