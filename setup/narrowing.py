"""Keeps the wildcards of setup's own logins away from the internal topics, and from the topics for commands."""

import json
from typing import Any

import logins
from machine import SetupError, run, say
from texts import Place

INTERNAL = 'edgelog.pipeline'  # No role writes it, so a Deny rule there shows that a login has them all.


def rows(*words: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in run('edgelog', *words, '--json', '--timeout', '2m').splitlines()]


def command_topics() -> dict[str, int]:
    """How many milliseconds the commands of each may wait."""
    listed = rows('topic', 'list', '--show', 'all')
    if not any(topic['name'] == 'edgelog.handovers' for topic in listed):
        return {}
    single = (topic['name'] for topic in listed if topic['partitions'] == 1 and not topic['internal'])
    described = (rows('topic', 'describe', name)[0] for name in single)
    return {topic['name']: topic['commands_wait_ms'] for topic in described if 'commands_wait_ms' in topic}


def is_too_wide(rights: list[dict[str, Any]], topics: list[str]) -> bool:
    """False also for a login that the operator has narrowed, which its role would widen again."""
    rules = {(right['name'], right['operation'], right['allowed']) for right in rights if right['resource'] == 'topic'}
    has_wildcards = {('*', 'Read', True), ('*', 'Write', True)} <= rules
    return has_wildcards and not set(topics) <= {name for name, operation, _ in rules if operation == 'Write'}


def narrow_own_logins(place: Place, topics: list[str]) -> None:
    """`edgelog user add` writes the Deny rules, and leaves running queries and sources their topics."""
    users = {user['name']: user['rights'] for user in rows('user', 'list')}
    for name, role in logins.ROLES.items():
        user = f'{name}-{place.node}'
        if is_too_wide(users.get(user, []), [INTERNAL, *topics]):
            run('edgelog', 'user', 'add', user, *role, '--no-password', '--timeout', '2m')
            say(f'The wildcards of {user} no longer write internal topics, or those for commands.')


def name_other_writers(topic: str, wait_ms: int) -> None:
    """They may be sending commands, so only the operator takes that right away."""
    declare = 'topic', 'set', topic, '--commands', f'{wait_ms // 1000}s'
    (plan,) = rows(*declare, '--dry-run')
    if plan['loses']:
        say(f'Warning: logins with a wildcard can still send commands. To end that: sudo edgelog {" ".join(declare)}')
        say(f'  {plan["message"]}')


def narrow(place: Place) -> None:
    """Call it while the workers run, since they say which topics they write."""
    try:
        topics = command_topics()
        narrow_own_logins(place, list(topics))
        for topic, wait_ms in topics.items():
            name_other_writers(topic, wait_ms)
    except SetupError as refusal:
        say(f'Warning: the logins have NOT been narrowed. Correct the cause below, and run this command again.\n{refusal}')
