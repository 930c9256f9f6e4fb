"""The disk under a benchmark: when it is quiet, how busy it is, and how much it takes without a log on top."""

from __future__ import annotations

import os
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from procs import say

BLOCK = bytes(4096)
WINDOW_SECONDS, STALL_SECONDS, TIMEOUT_SECONDS = 6, 0.025, 90
SYNC_BYTES, SECTOR_BYTES = 4 << 20, 512


def worst_sync(path: Path, seconds: float) -> float:
    """The longest of as many small syncs as fit into that time, in seconds."""
    worst = 0.0
    until = time.monotonic() + seconds
    with open(path, 'r+b', buffering=0) as file:
        while time.monotonic() < until:
            file.seek(0)
            begin = time.monotonic()
            file.write(BLOCK)
            os.fdatasync(file.fileno())
            worst = max(worst, time.monotonic() - begin)
            time.sleep(0.001)
    return worst


def drop_from_cache(files: Iterable[Path]) -> None:
    for path in files:
        with open(path, 'rb') as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def await_quiet(directory: Path) -> None:
    """After much was written or deleted, some disks stall for a tenth of a second every two seconds, whoever syncs."""
    os.sync()
    path = directory / 'probe'
    path.write_bytes(BLOCK)
    give_up = time.monotonic() + TIMEOUT_SECONDS
    try:
        while (worst := worst_sync(path, WINDOW_SECONDS)) > STALL_SECONDS:
            if time.monotonic() > give_up:
                say(f'  the disk still takes up to {worst * 1000:.0f} ms for a small sync; so do the following figures')
                return
    finally:
        path.unlink()


@dataclass(frozen=True)
class Activity:
    """Of a block device since the machine started."""

    written_bytes: int
    busy_seconds: float  # with a request in flight


def activity(directory: Path) -> Activity | None:
    """None where the directory is not on a single block device."""
    device = directory.stat().st_dev
    try:
        fields = Path(f'/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat').read_text().split()
    except OSError:
        return None
    return Activity(int(fields[6]) * SECTOR_BYTES, int(fields[9]) / 1000)


def bare_mb_per_s(directory: Path, writers: int, bytes_each: int) -> float:
    """What the disk takes from writers that only append and sync. The files stay: deleting would disturb what follows."""
    directory.mkdir()
    block = os.urandom(SYNC_BYTES)
    blocks = max(1, bytes_each // SYNC_BYTES)

    def append(writer: int) -> None:
        with open(directory / str(writer), 'wb', buffering=0) as file:
            for _ in range(blocks):
                file.write(block)
                os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    os.sync()
    began = time.monotonic()
    with ThreadPoolExecutor(writers) as threads:
        list(threads.map(append, range(writers)))
    return writers * blocks * SYNC_BYTES / (time.monotonic() - began) / 1e6
