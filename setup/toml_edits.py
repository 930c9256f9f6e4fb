"""Changes to settings that people also edit. Their comments and their layout stay."""

from pathlib import Path
from typing import Any

import machine
import tomlkit
from machine import SetupError
from tomlkit.exceptions import TOMLKitError
from tomlkit.items import Comment, Table, Whitespace


def read(path: Path) -> Any:
    try:
        return tomlkit.parse(path.read_text())
    except TOMLKitError as error:
        raise SetupError(f'{path}: {error}. Correct it and run this command again.') from None


def commented(value: object, comment: str) -> Any:
    item = tomlkit.item(value)
    item.trivia.comment_ws, item.trivia.comment = '  ', f'# {comment}'
    return item


def with_values(text: str, **values: object) -> str:
    document = tomlkit.parse(text)
    for key, value in values.items():
        document[key] = value
    return str(document.as_string())


def set_values(path: Path, **values: object) -> None:
    machine.edit(path, with_values(read(path).as_string(), **values))


def closing_comments(table: Any) -> str:
    """TOML gives a table the comments behind its last setting, but people mean what follows."""
    text = ''
    for _, item in reversed(table.value.body):
        if isinstance(item, Table):
            return closing_comments(item) + text
        if not isinstance(item, (Comment, Whitespace)):
            break
        text = item.as_string() + text
    return text


def without_table(text: str, parent: str, name: str) -> str:
    """Removes [PARENT.NAME] and the tables below it."""
    document: Any = tomlkit.parse(text)
    for outer, tables in document.body:
        body = tables.value.body if outer is not None and outer.key == parent else []
        for index, (key, table) in enumerate(body):
            if key is not None and key.key == name:
                body[index] = None, Whitespace(closing_comments(table).lstrip('\n'))
    return str(document.as_string())
