"""What ./run up and ./run demo have in common: a command that starts processes, runs until it is done or is told to
stop, and leaves nothing behind."""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from procs import Stopped, Trouble, ignore_stops, raise_when_stopped, say
from scratch import folder_on_disk


def drop_unwritable_output() -> None:
    """Python flushes once more when it exits, and exits with 120 if that fails."""
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except OSError:
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


def run(
    name: str,
    work: Callable[[Path, contextlib.ExitStack], int],
    data: str | None = None,
    stopped_code: int = 130,
    farewell: str = '',
) -> int:
    """Gives the exit code. `work` gets the folder for its data, and a stack on which it puts the end of everything that
    it starts. Without `data` the folder is a temporary one. `stopped_code` is for Ctrl-C, SIGTERM and a terminal that
    goes away, which are heeded at every moment but during the end. `farewell` is said once nothing is left."""
    raise_when_stopped()
    started, folder = contextlib.ExitStack(), data
    try:
        try:
            folder = folder or tempfile.mkdtemp(prefix=f'edgelog-{name}-', dir=folder_on_disk())
            return work(Path(folder), started)
        finally:
            ignore_stops()  # A closed terminal fails a write and sends SIGHUP, in either order.
    except Stopped as stopped:
        say(f'{stopped}: stopping')
        return stopped_code
    except (Trouble, OSError, subprocess.SubprocessError) as error:
        say(f'{name}: {error}')
        return 1
    finally:
        started.close()
        if folder and not data:
            shutil.rmtree(folder, ignore_errors=True)
        if farewell:
            say(farewell)
        drop_unwritable_output()
