"""What `edgelog setup --union-read` says before it lets readers reach back into the lake."""

import fnmatch
import json
import sys
from typing import Any

import machine
from machine import SetupError, say

OFFERS_TOPIC = 'edgelog.connect.lakes'
VIEWED_TOPICS = 'edgelog.view.topics:'  # A viewer's topics are stored as rights on transactional ids of this form.

User = dict[str, Any]  # a line of `edgelog user list --json`


def may_read(user: User, topic: str) -> bool:
    """A rule for some hosts counts if it allows, and not if it denies, so that nobody is left out."""

    def covers(right: dict[str, Any]) -> bool:
        named = topic.startswith(right['name']) if right['prefixed'] else right['name'] in (topic, '*')
        return named and right['resource'].lower() == 'topic' and right['operation'].lower() in ('read', 'all')

    rights = [right for right in user['rights'] if covers(right)]
    is_denied = any(not right['allowed'] and right['host'] == '*' for right in rights)
    return not is_denied and any(right['allowed'] for right in rights)


def may_view(user: User, topic: str) -> bool:
    names = (right['name'] for right in user['rights'] if right['name'].startswith(VIEWED_TOPICS))
    return any(fnmatch.fnmatchcase(topic, name.removeprefix(VIEWED_TOPICS)) for name in names)


def audience(users: list[User], topics: list[str]) -> list[str]:
    lines = ['With union read, events stay readable after the log has deleted them:']
    for topic in topics:
        readers = sorted({'admin', *(user['name'] for user in users if may_read(user, topic))})
        viewers = [user['name'] for user in users if may_view(user, topic)]
        lines += [
            f'  {topic}',
            f"    All rows that the lake has or will have: {', '.join(readers)}, and holders of the console's events token",
            f'    Rows of their own sites, except those stored without union read: {", ".join(viewers) or "no viewer"}',
        ]
    return [*lines, 'If a table went on with start_over, its rows include those of the topic that was deleted.']


def get_consent(topics: list[str]) -> None:
    """Without a terminal, the flag is the consent."""
    listed = machine.run('edgelog', 'user', 'list', '--json', '--timeout', '2m')
    say('\n'.join(audience([json.loads(line) for line in listed.splitlines()], topics)))
    if sys.stdin.isatty():
        say('Type yes to turn it on:')
        if sys.stdin.readline().strip().lower() != 'yes':
            raise SetupError('Union read stays off.')
