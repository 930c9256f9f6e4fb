#!/usr/bin/python3
"""Keeps the machine-readable contract and the manual equal. Each has one source:

console/contract/openapi.yaml        gives the tables of docs/reference/api.md
the fields of docs/reference/event-model.md    give console/contract/event.schema.json"""

import argparse
import json
import re
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parents[1]
JSON_TYPES = {'text': 'string', 'number': 'number', 'boolean': 'boolean', 'object': 'object', 'list': 'array'}
Node = dict[str, Any]
Row = tuple[str, ...]


def code(names: Iterable[str]) -> str:
    return ', '.join(f'`{name}`' for name in dict.fromkeys(names))


def resolved(api: Node, node: Node) -> Node:
    if '$ref' not in node:
        return node
    kind, name = node['$ref'].split('/')[2:]
    return dict(api['components'][kind][name])


def body_of(api: Node, operation: Node) -> Node:
    return dict(resolved(api, operation['requestBody']['content']['application/json']['schema']).get('properties', {}))


def query_of(api: Node, operation: Node) -> list[Node]:
    parameters = (resolved(api, one) for one in operation.get('parameters', []))
    return [one for one in parameters if one['in'] == 'query']


def operations(api: Node, method: str) -> list[tuple[str, Node]]:
    return [(code([path.removeprefix('/api/v1/')]), item[method]) for path, item in api['paths'].items() if method in item]


def parameter_rows(api: Node) -> Iterator[Row]:
    """One row for each name, or for several names with one meaning."""
    meanings: dict[str, dict[str, None]] = {}
    for one in api['components']['parameters'].values():
        if one['in'] == 'query':
            meanings.setdefault(one['name'], {})[one['description']] = None
    names: dict[str, list[str]] = {}
    for name, sentences in meanings.items():
        names.setdefault(' '.join(sentences), []).append(name)
    return ((code(same), meaning) for meaning, same in names.items())


def tables(api: Node) -> dict[str, Iterable[Row]]:
    """The rows of each table, by its heading line."""
    event, alert = (api['webhooks'][name]['post'] for name in ('event', 'alert'))
    return {
        '| GET | answer | parameters |': [
            (path, one['summary'], code(each['name'] for each in query_of(api, one))) for path, one in operations(api, 'get')
        ],
        '| parameter | meaning |': parameter_rows(api),
        '| POST | effect | members |': [(path, one['summary'], code(body_of(api, one))) for path, one in operations(api, 'post')],
        '| header | content |': [(code([one['name']]), one['description']) for one in event['parameters']],
        '| member | content |': [(code([name]), one['description']) for name, one in body_of(api, alert).items()],
    }


def api_page() -> str:
    page = (ROOT / 'docs/reference/api.md').read_text()
    for heading, rows in tables(yaml.safe_load((ROOT / 'console/contract/openapi.yaml').read_text())).items():
        table = re.search(rf'^{re.escape(heading)}\n.*\n((?:\|.*\n)*)', page, re.MULTILINE)
        if not table:
            sys.exit(f'docs/reference/api.md: expected a table that begins with {heading}')
        page = page[: table.start(1)] + ''.join(f'| {" | ".join(row)} |\n' for row in rows) + page[table.end(1) :]
    return page


def event_schema() -> str:
    page = (ROOT / 'docs/reference/event-model.md').read_text()
    rows = re.findall(rf'^\| (`.*?`) \| ({"|".join(JSON_TYPES)}) \| (.*) \|$', page, re.MULTILINE)
    fields = {
        name: {'type': [JSON_TYPES[kind], 'null'], 'description': re.sub(r'\[(.*?)\]\(.*?\)', r'\1', meaning)}
        for names, kind, meaning in rows
        for name in re.findall('`(.*?)`', names)
    }
    return (
        json.dumps(
            {
                '$schema': 'https://json-schema.org/draft/2020-12/schema',
                '$comment': 'tools/contract_docs.py writes this file from docs/reference/event-model.md.',
                'title': 'Event',
                'description': (
                    'The value of an event of the shipped mappings. Later releases and your own mappings may add fields.'
                ),
                'type': 'object',
                'properties': fields,
            },
            indent=2,
        )
        + '\n'
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--check', action='store_true', help='change nothing, and fail if a file is out of date')
    checks = parser.parse_args().check
    for name, text in (('docs/reference/api.md', api_page()), ('console/contract/event.schema.json', event_schema())):
        if (ROOT / name).exists() and (ROOT / name).read_text() == text:
            continue
        if checks:
            sys.exit(f'{name} is out of date; run tools/contract_docs.py')
        (ROOT / name).write_text(text)


if __name__ == '__main__':
    main()
