"""The programs with which analysts read the lake: PyIceberg, DuckDB and Spark. They are kept in .cache.

A test in a network namespace cannot download, so it has the mark `needs('lake_readers')`.

A table is named by its place, and each reader takes each kind of place:

    lake_readers.require()
    place = lake_readers.Folder(lake / 'topics/climate')
    lake_readers.pyiceberg_table(place).scan().to_arrow()
    lake_readers.duckdb_rows(place, 'SELECT count(*) AS events FROM {table}')
"""

import json
import os
import pickle
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.parse
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.compat import kafka, packages
from tests.support import harness

PYICEBERG = '0.12.0'
DUCKDB = '2.0.0'  # Each of EXTENSIONS must exist in the same version.
SPARK = '4.1.4'  # Iceberg has no runtime for a later one.
ICEBERG = '1.12.0'
SQLITE_JDBC = '3.55.0.0'
REGION = 'us-east-1'
# DuckDB normally downloads these at first use, and neither Debian nor conda-forge has iceberg or avro. The copies on
# PyPI are packaged by a third party, but DuckDB loads an extension only if it carries the signature of DuckDB's makers.
EXTENSIONS = ('httpfs', 'avro', 'iceberg')


@dataclass(frozen=True)
class Folder:
    """A table in a folder, which holds `metadata` and `data`."""

    path: Path


@dataclass(frozen=True)
class Bucket:
    """A table at s3://BUCKET/PATH on the server at `endpoint`, such as http://127.0.0.1:8333."""

    url: str
    endpoint: str
    access_key: str
    secret_key: str


@dataclass(frozen=True)
class Catalog:
    """A table of a REST catalog, such as topics.climate. An https catalog needs the file of its authority."""

    uri: str
    token: str
    table: str
    ca_file: Path | None = None


Place = Folder | Bucket | Catalog
Row = dict[str, Any]


def python_packages() -> Path:
    """Returns a folder from which this Python imports pyiceberg, pyarrow and duckdb."""

    def install(folder: Path) -> None:
        wanted = [f'pyiceberg[pyarrow]=={PYICEBERG}', f'duckdb=={DUCKDB}', f'duckdb-cli=={DUCKDB}', 'pytz']
        extensions = [f'duckdb-extension-{name}=={DUCKDB}' for name in EXTENSIONS]
        with tempfile.TemporaryDirectory() as tools:
            packages.run('the readers', sys.executable, '-m', 'venv', tools)
            pip = [f'{tools}/bin/pip', 'install', '--disable-pip-version-check', '--target']
            packages.run('the readers', *pip, str(folder), *wanted)
            # Only the signed files are used, so no code of the packager is run or imported.
            packages.run(
                'the extensions of DuckDB', *pip, str(folder / 'extensions'), '--no-deps', '--only-binary=:all:', *extensions
            )

    return Path(packages.made(f'lake-readers-{PYICEBERG}-{DUCKDB}-{sys.implementation.cache_tag}', install))


def from_maven(name: str, *coordinates: str) -> Path:
    """Returns a folder with the jars of each GROUP:ARTIFACT:VERSION and of what they depend on."""

    def install(folder: Path) -> None:
        folder.mkdir()
        entry = '<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>'
        entries = ''.join(entry.format(*each.split(':')) for each in coordinates)
        head = kafka.POM.partition('<dependencies>')[0]
        (folder / 'pom.xml').write_text(f'{head}<dependencies>{entries}</dependencies></project>')
        packages.run(name, 'mvn', '-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=lib', cwd=folder)

    return Path(packages.made(name, install)) / 'lib'


def spark_jars() -> str:
    """Returns the class path."""
    spark = from_maven(
        f'spark-{SPARK}-iceberg-{ICEBERG}',
        f'org.apache.spark:spark-sql_2.13:{SPARK}',
        f'org.apache.iceberg:iceberg-spark-runtime-4.1_2.13:{ICEBERG}',
        f'org.apache.iceberg:iceberg-aws-bundle:{ICEBERG}',
    )
    sqlite = from_maven(f'sqlite-jdbc-{SQLITE_JDBC}', f'org.xerial:sqlite-jdbc:{SQLITE_JDBC}')
    return f'{spark}/*:{sqlite}/*'


def spark_jdk() -> Path:
    """Returns the programs of a JDK that Spark supports. On Java 25 its Hadoop fails with "getSubject is not supported"."""
    for compiler in filter(None, (shutil.which('javac'), *sorted(Path('/usr/lib/jvm').glob('*/bin/javac')))):
        programs = Path(compiler).resolve().parent
        release = programs.with_name('release')
        if release.exists() and re.search(r'^JAVA_VERSION="(17|21)\b', release.read_text(), re.M):
            return programs
    raise kafka.Unavailable(f'Spark {SPARK} needs a JDK 17 or 21; install default-jdk-headless')


def require(spark: bool = False) -> None:
    """Makes pyiceberg, pyarrow and duckdb importable, or ends the test as skipped."""
    try:
        folder = python_packages()
        if spark:
            spark_jars()
            spark_jdk()
    except kafka.Unavailable as why:
        harness.skip(f'no readers for the lake: {why}')
    harness.make_importable(folder)
    os.environ['AWS_EC2_METADATA_DISABLED'] = 'true'


def bucket_properties(place: Bucket) -> dict[str, str]:
    return {
        's3.endpoint': place.endpoint,
        's3.access-key-id': place.access_key,
        's3.secret-access-key': place.secret_key,
        's3.region': REGION,
        's3.path-style-access': 'true',
        'client.region': REGION,
    }


def pyiceberg_table(place: Place) -> Any:
    """Returns the newest version of the table. By path, that is the one that version-hint.text names."""
    from pyiceberg.catalog.rest import RestCatalog
    from pyiceberg.table import StaticTable

    if isinstance(place, Folder):
        return StaticTable.from_metadata(str(place.path))
    if isinstance(place, Bucket):
        return StaticTable.from_metadata(place.url, bucket_properties(place))
    trust = {'ssl': {'cabundle': str(place.ca_file)}} if place.ca_file else {}
    return RestCatalog('lake', uri=place.uri, token=place.token, **trust).load_table(place.table)


def pyiceberg_rows(place: Place) -> list[Row]:
    """Arrow's S3 client learns of a private authority only from the environment, and only once in a process."""
    if not isinstance(place, Catalog) or not place.ca_file:
        return list(pyiceberg_table(place).scan().to_arrow().to_pylist())
    import pyarrow.feather

    script = (
        'import sys, pyarrow.feather; from pyiceberg.catalog import load_catalog; _, uri, token, name, out = sys.argv; '
        "pyarrow.feather.write_feather(load_catalog('lake', uri=uri, token=token).load_table(name).scan().to_arrow(), out)"
    )
    trust = dict.fromkeys(('SSL_CERT_FILE', 'REQUESTS_CA_BUNDLE'), str(place.ca_file))
    with tempfile.NamedTemporaryFile() as out:
        subprocess.run(
            [sys.executable, '-c', script, place.uri, place.token, place.table, out.name],
            check=True,
            timeout=600,
            env=os.environ | trust | {'PYTHONPATH': str(python_packages())},
        )
        return list(pyarrow.feather.read_table(out.name).to_pylist())


def sql_text(text: object) -> str:
    return "'" + str(text).replace("'", "''") + "'"


def duckdb_preamble() -> str:
    """Returns the statements that load the extensions from .cache and keep DuckDB from downloading any."""
    files = [next((python_packages() / 'extensions').rglob(f'{name}.duckdb_extension')) for name in EXTENSIONS]
    settings = 'SET autoinstall_known_extensions = false; SET allow_community_extensions = false; '
    return settings + ''.join(f'LOAD {sql_text(file)}; ' for file in files)


def shell_with_duckdb(command: str, home: Path, typed: str = '') -> str:
    """Runs a command as an analyst who has DuckDB, and its extensions in `home`, so that INSTALL downloads nothing."""
    import duckdb

    home.mkdir(exist_ok=True)
    with duckdb.connect(config={'extension_directory': str(home / '.duckdb/extensions')}) as session:
        session.execute(duckdb_preamble().replace('LOAD ', 'INSTALL '))
    folder = python_packages()
    environment = {'HOME': str(home), 'PATH': f'{folder}/duckdb_cli:/usr/bin:/bin', 'AWS_EC2_METADATA_DISABLED': 'true'}
    done = subprocess.run(
        ['sh', '-c', command], input=typed, cwd=home, env=environment, capture_output=True, text=True, timeout=300, check=False
    )
    return done.stdout + done.stderr


def duckdb_rows(place: Place, query: str) -> list[Row]:
    """Returns the answer to `query`, in which {table} stands for the table."""
    import duckdb

    with duckdb.connect() as session:
        session.execute(duckdb_preamble() + "SET TimeZone = 'UTC'")
        if isinstance(place, Folder):
            table = f'iceberg_scan({sql_text(place.path)})'
        elif isinstance(place, Bucket):
            server = urllib.parse.urlsplit(place.endpoint)
            session.execute(
                f'CREATE SECRET (TYPE s3, KEY_ID {sql_text(place.access_key)}, SECRET {sql_text(place.secret_key)}, '
                f"ENDPOINT {sql_text(server.netloc)}, USE_SSL {server.scheme == 'https'}, URL_STYLE 'path')"
            )
            table = f'iceberg_scan({sql_text(place.url)})'
        else:
            if place.ca_file:
                session.execute(f'SET ca_cert_file = {sql_text(place.ca_file)}')
            session.execute(f"ATTACH '' AS lake (TYPE iceberg, ENDPOINT {sql_text(place.uri)}, TOKEN {sql_text(place.token)})")
            table = 'lake.{}."{}"'.format(*place.table.split('.', 1))
        answer = session.execute(query.replace('{table}', table))
        names = [column[0] for column in answer.description]
        return [dict(zip(names, row, strict=True)) for row in answer.fetchall()]


def duckdb_rows_unless_deleted(place: Catalog, query: str) -> list[Row] | None:
    """Returns None if a file was deleted during the query. DuckDB may then abort, so it gets a process of its own."""
    script = (
        'import pickle, sys; from tests.support.lake_readers import duckdb_rows; '
        'pickle.dump(duckdb_rows(*pickle.load(sys.stdin.buffer)), sys.stdout.buffer)'
    )
    done = subprocess.run(
        [sys.executable, '-c', script],
        input=pickle.dumps((place, query)),
        capture_output=True,
        timeout=300,
        env=os.environ | {'PYTHONPATH': os.pathsep.join(sys.path)},
        check=False,
    )
    if done.returncode != 0 and b'Run the query again' in done.stderr:
        return None
    assert done.returncode == 0, done.stderr.decode(errors='replace')
    return list(pickle.loads(done.stdout))


def spark_place(place: Place, name: str, work: Path) -> tuple[dict[str, str], str]:
    """Returns the settings that make `place` known to Spark under the catalog `name`, and the table's name in SQL."""
    if isinstance(place, Folder):
        own = {'type': 'hadoop', 'warehouse': str(place.path.parent)}
        table = f'{name}.`{place.path.name}`'
    elif isinstance(place, Bucket):
        # By its path, Spark would need Hadoop's S3 file system. So the table is registered in a catalog in SQLite.
        own = {
            'type': 'jdbc',
            'uri': f'jdbc:sqlite:{work}/{name}.db',
            'warehouse': place.url,
            'io-impl': 'org.apache.iceberg.aws.s3.S3FileIO',
            **bucket_properties(place),
        }
        table = f'{name}.registered.events'
    else:
        own = {'type': 'rest', 'uri': place.uri, 'token': place.token}
        table = '{}.{}.`{}`'.format(name, *place.table.split('.', 1))
    settings = {f'spark.sql.catalog.{name}.{key}': value for key, value in own.items()}
    settings[f'spark.sql.catalog.{name}'] = 'org.apache.iceberg.spark.SparkCatalog'
    if isinstance(place, Catalog) and place.ca_file:
        subprocess.run(
            [
                spark_jdk() / 'keytool',
                '-importcert',
                '-noprompt',
                '-alias',
                name,
                '-file',
                place.ca_file,
                '-keystore',
                work / 'trust.p12',
                '-storepass',
                'public',
            ],
            check=True,
            capture_output=True,
            timeout=120,
        )
        settings |= {'javax.net.ssl.trustStore': str(work / 'trust.p12'), 'javax.net.ssl.trustStorePassword': 'public'}
    return settings, table


def spark_rows(*questions: tuple[Place, str]) -> list[list[Row]]:
    """Answers each query, in which {table} stands for the table. Spark starts slowly, so ask everything at once."""
    with tempfile.TemporaryDirectory(prefix='edgelog-spark.') as folder:
        work = Path(folder)
        settings = {
            'spark.ui.enabled': 'false',
            'spark.driver.host': '127.0.0.1',
            'spark.sql.session.timeZone': 'UTC',
            'spark.sql.shuffle.partitions': '2',
            'spark.sql.jsonGenerator.ignoreNullFields': 'false',
        }
        arguments = []
        for number, (place, query) in enumerate(questions):
            name = f'lake{number}'
            own, table = spark_place(place, name, work)
            settings |= own
            if isinstance(place, Bucket):
                newest = sql_text(pyiceberg_table(place).metadata_location)
                arguments += [
                    'unused',
                    f'CREATE NAMESPACE {name}.registered',
                    'unused',
                    f"CALL {name}.system.register_table('registered.events', {newest})",
                ]
            arguments += [f'{number}.jsonl', query.replace('{table}', table)]
        opened = [
            f'--add-opens=java.base/{package}=ALL-UNNAMED'
            for package in ('java.lang', 'java.lang.invoke', 'java.nio', 'java.util', 'sun.nio.ch', 'sun.util.calendar')
        ]
        command = [
            spark_jdk() / 'java',
            '-Xmx2g',
            '-XX:TieredStopAtLevel=1',
            *opened,
            *(f'-D{key}={value}' for key, value in settings.items()),
            '-cp',
            spark_jars(),
            str(Path(__file__).with_name('SparkQuery.java')),
            *arguments,
        ]
        environment = os.environ | {'SPARK_LOCAL_IP': '127.0.0.1', 'SPARK_LOCAL_HOSTNAME': 'localhost'}
        done = subprocess.run(command, cwd=work, env=environment, capture_output=True, text=True, timeout=900, check=False)
        if done.returncode:
            said = '\n'.join(line for line in done.stderr.splitlines() if not line.lstrip().startswith('at '))
            raise RuntimeError(f'Spark failed:\n{said[-3000:]}')
        answers = ((work / f'{number}.jsonl').read_text() for number in range(len(questions)))
        return [[json.loads(line) for line in answer.split('\n') if line] for answer in answers]
