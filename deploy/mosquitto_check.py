"""Checks a mosquitto.conf and the files that it names, with the installed Mosquitto's own parsers.

A Mosquitto that meets a bad line during a reload goes on without any access rules, so this comes first.
"""
import contextlib
import os
import re
import shutil
import ssl
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

END_OF_CHECK = 'edgelog_end_of_check'


def _errors(conf: str, expected: str) -> str:
    """Runs Mosquitto with a configuration that makes it stop before it opens a port. Returns the errors that it prints
    before the line with `expected`."""
    with tempfile.NamedTemporaryFile('w') as file:
        file.write(conf)
        file.flush()
        done = subprocess.run([shutil.which('mosquitto') or '/usr/sbin/mosquitto', '-c', file.name], timeout=60,
                              capture_output=True, text=True, errors='replace', check=False)
    before, found, _ = done.stderr.partition(expected)
    lines = before.split('\n')[:-1]
    errors = ' '.join(line[line.index('Error'):] for line in lines if 'Error' in line).replace(f'{file.name}:', 'line ')
    return errors if errors or found else done.stderr or f'Mosquitto ended with code {done.returncode}'


def _values(conf: str, option: str) -> list[str]:
    return re.findall(rf'^ *{option} +(.*?)\s*$', conf, re.M)


def _check_certificates(listener: str) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    path = ''
    try:
        for path, key in zip(_values(listener, 'certfile'), _values(listener, 'keyfile'), strict=False):
            context.load_cert_chain(path, key)
        for path in _values(listener, '(?:cafile|crlfile)'):
            context.load_verify_locations(path)
    except OSError as error:
        raise ValueError(f'{path}: {error}') from None


def check(path: Path) -> None:
    """Raises a ValueError that names the file and the mistake."""
    conf = path.read_text()
    if errors := _errors(f'{conf}\n{END_OF_CHECK}\n', END_OF_CHECK):
        raise ValueError(f'{path}: {errors}')
    root = 'user root\n' if os.geteuid() == 0 else ''
    for option in ('acl_file', 'password_file'):
        for file in _values(conf, option):
            # Mosquitto reads the file, and then fails to create this socket.
            if errors := _errors(f'{root}{option} {file}\nlistener 0 /dev/null/{END_OF_CHECK}\n', END_OF_CHECK):
                raise ValueError(f'{file}: {errors}')
    for listener in re.split(r'^ *listener ', conf, flags=re.M):
        _check_certificates(listener)


def _files(directory: Path) -> list[Path]:
    """Without the sessions that a running Mosquitto stores there."""
    return [path for path in directory.glob('*') if path.is_file() and not path.name.startswith('mosquitto.db')]


@contextlib.contextmanager
def unchanged_on_failure(directory: Path) -> Iterator[None]:
    before = {path: (path.read_bytes(), path.stat().st_mode) for path in _files(directory) if os.access(path, os.R_OK)}
    present = set(_files(directory))
    try:
        yield
    except BaseException:
        for path in set(_files(directory)) - present:
            path.unlink()
        for path, (content, mode) in before.items():
            if not path.exists() or path.read_bytes() != content:
                with tempfile.NamedTemporaryFile(dir=directory, delete=False) as file:
                    file.write(content)
                os.chmod(file.name, mode)
                os.replace(file.name, path)
        raise
