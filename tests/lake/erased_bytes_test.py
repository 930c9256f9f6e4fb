"""After an erasure and the end of the log's retention, a card's bytes are only where the command has said."""

import contextlib
import ctypes
import ctypes.util
import functools
import re
import sqlite3
import zlib

import pytest
from procs import write_text

from tests.lake.running import Queries, Sink
from tests.lake.union import Lake
from tests.lake.union_test import UnionTest
from tests.support.harness import until

pytestmark = pytest.mark.full
ERASED, KEPT = 'Zq7-Xw41-Lm', 'Hb3-Rt95-Vc'
PLAIN_BYTES_MAX = 1 << 22
SIZE, POINTER = ctypes.c_size_t, ctypes.c_void_p


@functools.cache
def library(name):
    return ctypes.CDLL(ctypes.util.find_library(name))


def gunzip(packed):
    with contextlib.suppress(zlib.error):
        return zlib.decompressobj(31).decompress(packed, PLAIN_BYTES_MAX)
    return b''


def unzstd(packed):
    zstd, plain = library('zstd'), ctypes.create_string_buffer(PLAIN_BYTES_MAX)
    zstd.ZSTD_findFrameCompressedSize.restype = zstd.ZSTD_decompress.restype = ctypes.c_ssize_t
    size = zstd.ZSTD_findFrameCompressedSize(packed, SIZE(len(packed)))
    size = zstd.ZSTD_decompress(plain, SIZE(len(plain)), packed, SIZE(size)) if size > 0 else 0
    return ctypes.string_at(plain, max(size, 0))


def unlz4(packed):
    lz4, plain, context = library('lz4'), ctypes.create_string_buffer(PLAIN_BYTES_MAX), POINTER()
    sizes = SIZE(len(plain)), SIZE(len(packed))
    lz4.LZ4F_createDecompressionContext(ctypes.byref(context), 100)
    lz4.LZ4F_decompress(context, plain, ctypes.byref(sizes[0]), packed, ctypes.byref(sizes[1]), None)
    lz4.LZ4F_freeDecompressionContext(context)
    return ctypes.string_at(plain, sizes[0].value)


# By the first bytes of a frame. Agents use gzip, the workers' batches LZ4, and Parquet and backups Zstandard.
UNPACKERS = {b'\x1f\x8b\x08': gunzip, b'\x28\xb5\x2f\xfd': unzstd, b'\x04\x22\x4d\x18': unlz4}


def holds(data, word, depth=3):
    """It also opens each compressed frame, wherever that begins, and the frames within."""
    if word in data or depth == 0:
        return word in data
    starts = ((found.start(), unpack) for magic, unpack in UNPACKERS.items() for found in re.finditer(re.escape(magic), data))
    return any(holds(unpack(data[start : start + PLAIN_BYTES_MAX]), word, depth - 1) for start, unpack in starts)


class ErasedBytes(UnionTest):
    def setUp(self):
        super().setUp()
        world, self.nightly = self.world, self.world.folder / 'nightly'
        world.start_gateway(['north'])
        world.start_agent('north')
        self.lake, self.queries = Lake(world, 'years', ['doors', 'out-visits']).start(), Queries(world, 'doors')
        card = 'from.doors.card = "text"'
        self.queries.add('passages', 'SELECT key, card FROM doors', card)
        self.queries.add('visits', 'SELECT card, count(*) AS n FROM doors GROUP BY card', card, 'window = "1d"', 'early = "1s"')
        self.queries.restart()
        self.sink = Sink(world, 'out-visits', doors='doors', passages='out-passages')
        self.nightly.mkdir()
        (world.folder / 'etc/edgelog').mkdir(parents=True)
        write_text(world.folder / 'etc/edgelog/backup.toml', f'folder = "{self.nightly}"\n')
        write_text(world.folder / 'etc/edgelog/connect.toml', f'[lake.years]\nurl = "{self.lake.folder}"\n')

    def kind_of(self, file):
        data = self.world.log.cluster.directory(0)
        kinds = {
            'write-ahead log': data / 'journal',
            'log': data,
            'site': self.world.folder / 'north',
            'lake': self.lake.folder,
            "lake's copy": next(self.nightly.glob('*-lake-years'), self.nightly / 'none'),
            'backup': self.nightly,
        }
        within = (kind for kind, folder in kinds.items() if file.is_relative_to(folder))
        return 'database' if file.name.startswith('sink.db') else next(within, str(file))

    def places_of(self, card):
        """It reads every file of the server and the site, with the programs' output."""
        found = {}
        for file in self.world.folder.rglob('*'):
            with contextlib.suppress(FileNotFoundError, IsADirectoryError):
                if file.is_file() and holds(file.read_bytes(), card.encode()):
                    found.setdefault(self.kind_of(file), []).append(file)
        return found

    def cards_in_tables(self):
        return [sorted({card for (card,) in self.sink.rows('card', table)}) for table in ('results', 'doors', 'passages')]

    def send_entries(self):
        """Each card makes entries, an alarm and a dead letter."""
        world = self.world
        until(lambda: 'read/doors' in world.run('consume', 'edgelog.alerts').stdout, 'watch reads the doors')
        for card in (KEPT, ERASED):
            entry = {'stream': 'doors', 'device': 'front', 'card': card}
            world.send('north', *[entry] * 20, entry | {'stream': 'no topic'}, entry | {'device': card[:2], 'event': 'forced'})
        until(lambda: self.cards_in_tables() == [[KEPT, ERASED]] * 3, self.cards_in_tables)
        until(lambda: ERASED in world.run('consume', 'edgelog.dead-letters').stdout, 'the dead letter')
        until(lambda: world.api('alarms', 'admin')['matching'] == 2, 'both alarms')
        for topic in self.lake.topics:
            self.lake.catch_up(topic)

    def test_a_card_stays_only_where_the_command_has_said(self):
        world = self.world
        self.send_entries()
        world.edgelog('backup', '--root', world.folder)
        self.assertLessEqual({'log', 'lake', 'database', 'backup', "lake's copy"}, self.places_of(ERASED).keys())

        said = world.edgelog('erase', 'doors', '--where', f'card={ERASED}', '--root', world.folder, '--yes')
        print(said)
        lines = {
            'log': 'in the log of doors',
            'write-ahead log': "the brokers' write-ahead logs",
            'site': "The sites' copies",
            'backup': f'The nightly backups in {self.nightly}',
            "lake's copy": f"The lake's copy in {self.nightly}",
        }
        self.assertEqual([line for line in lines.values() if line not in said], [])
        self.assertEqual(self.cards_in_tables(), [[KEPT]] * 3)
        # The row of the open window goes with its query's correction, which may follow the sink's own checkpoint.
        self.assertRegex(said, 'files for table results .*wal_checkpoint')
        with contextlib.closing(sqlite3.connect(self.sink.database, timeout=60)) as database:
            self.assertEqual(database.execute('PRAGMA wal_checkpoint(TRUNCATE)').fetchone()[0], 0)
        self.assertEqual({kind: files for kind, files in self.places_of(ERASED).items() if kind not in lines}, {})

        for topic in re.findall(r'in the log of ([\w.-]+),.*until retention', said):
            world.edgelog('topic', 'set', topic, 'retention.ms=1000', '--yes')
        until(lambda: 'log' not in self.places_of(ERASED), lambda: self.places_of(ERASED), 300, 5)
        [earlier] = self.nightly.glob('*.backup')
        earlier.unlink()  # as later backups do
        world.edgelog('backup', '--root', world.folder)
        self.assertLessEqual(self.places_of(ERASED).keys(), {'write-ahead log', 'site'})
        self.assertLessEqual({'lake', 'database', "lake's copy"}, self.places_of(KEPT).keys())
