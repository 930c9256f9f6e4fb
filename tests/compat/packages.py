"""Clients that come from npm, PyPI and the Go module proxy, kept in .cache like Apache Kafka's jars.

Who cannot reach a registry gets kafka.Unavailable, and decides."""

import os
import shutil
import subprocess
import sys
import tempfile
import tomllib
import zlib
from pathlib import Path

from tests.compat import kafka

KAFKAJS = 'kafkajs@2.2.4'
ZIGBEE_CONVERTERS = 'zigbee-herdsman-converters@26.149.0'
FRANZ_GO = 'github.com/twmb/franz-go@v1.22.6'
KAFKA_GO = 'github.com/segmentio/kafka-go@v0.4.51'
OLD_KAFKA_PYTHON, SIX = 'kafka-python==2.0.2', 'six==1.17.0'
CONFLUENT_KAFKA = 'confluent-kafka==2.17.0'
TELEGRAF = 'github.com/influxdata/telegraf/cmd/telegraf@v1.32.3'  # the oldest that docs/connect/modbus.md allows
PAHO_MQTT = 'paho-mqtt==2.2.0'
TESTCONTAINERS = 'testcontainers==4.16.0'
PYMONGO = 'pymongo==4.21.0'
AXE_CORE = 'axe-core@4.14.2'
OIDC_PROVIDER = 'oidc-provider@9.18.0'
ARTEMIS = '2.58.0'
CACHE = Path(kafka.CACHE).parent


class NoTool(kafka.Unavailable):
    """./run fetches Node.js, Java and Go only for check and the long tests: they are large, and few tests need them."""


def run(what, *command, **more):
    """Ends with Unavailable, and not with what the command left behind."""
    if not shutil.which(command[0]):
        raise NoTool(f'no {command[0]} for {what}')
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=1200, **more)
    if done.returncode:
        raise kafka.Unavailable(f'{what}: {" ".join(command)}: {done.stdout.strip()[-300:]}')


def made(name, make):
    """The folder `name` of the cache, filled by make(folder) the first time."""
    folder = CACHE / name.replace('/', '-')
    if not folder.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as work:
            make(Path(work) / 'made')
            try:
                (Path(work) / 'made').rename(folder)
            except OSError:
                if not folder.exists():  # Otherwise a test that runs beside this one was faster.
                    raise
    return folder


def from_npm(package, *flags):
    """A folder in which Node.js finds a package and what it requires."""

    def install(folder):
        folder.mkdir()
        run(package, 'npm', 'install', '--no-audit', '--no-fund', *flags, '--prefix', str(folder), package)

    return made(package, install) / 'node_modules'


def kafkajs():
    return from_npm(KAFKAJS)


def oidc_provider():
    return from_npm(OIDC_PROVIDER)


def axe_core():
    """The script that checks a page's accessibility."""
    return from_npm(AXE_CORE) / 'axe-core/axe.min.js'


def zigbee_converters():
    """The folder of Zigbee2MQTT's definitions of devices."""
    return from_npm(ZIGBEE_CONVERTERS, '--ignore-scripts') / 'zigbee-herdsman-converters'


def franz_go():
    """Programs with franz-go: `franz`, which is clients/franz.go, and `kgo.test`, its own tests."""
    source = Path(__file__).parent / 'clients/franz.go'

    def build(folder):
        folder.mkdir()
        module, version = FRANZ_GO.split('@')
        (folder / 'go.mod').write_text(f'module compat\n\ngo 1.27.0\n\nrequire {module} {version}\n')
        shutil.copy(source, folder)
        run('franz-go', 'go', 'mod', 'tidy', cwd=folder)
        run('franz-go', 'go', 'build', '-o', 'franz', 'franz.go', cwd=folder)
        run('franz-go', 'go', 'test', '-c', '-o', 'kgo.test', f'{module}/pkg/kgo', cwd=folder)

    return made(f'{FRANZ_GO}-{zlib.crc32(source.read_bytes()):08x}', build)


def kafka_go():
    """The program of clients/kafka_go.go."""
    source = Path(__file__).parent / 'clients/kafka_go.go'

    def build(folder):
        folder.mkdir()
        (folder / 'go.mod').write_text(f'module compat\n\ngo 1.27.0\n\nrequire {KAFKA_GO.replace("@", " ")}\n')
        shutil.copy(source, folder)
        run('kafka-go', 'go', 'build', '-mod=mod', '-o', 'kafka_go', source.name, cwd=folder)

    return made(f'{KAFKA_GO}-{zlib.crc32(source.read_bytes()):08x}', build) / 'kafka_go'


def kafka_streams():
    """The class path of Kafka Streams with its system tests."""

    def install(folder):
        folder.mkdir()
        tests = ''.join(
            f'<dependency><groupId>org.apache.kafka</groupId><artifactId>{name}</artifactId>'
            f'<version>{kafka.VERSION}</version><classifier>{classifier}</classifier></dependency>'
            for name, classifier in (('kafka-streams', ''), ('kafka-streams', 'test'), ('kafka-clients', 'test'))
        )
        (folder / 'pom.xml').write_text(kafka.POM.replace('</dependencies>', tests + '</dependencies>'))
        run('Kafka Streams', 'mvn', '-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=lib', cwd=folder)

    return made(f'kafka-streams-{kafka.VERSION}', install) / 'lib/*'


def mirror_maker():
    """The class path of MirrorMaker 2, whose main class is org.apache.kafka.connect.mirror.MirrorMaker."""

    def install(folder):
        folder.mkdir()
        mirror = (
            '<dependency><groupId>org.apache.kafka</groupId><artifactId>connect-mirror</artifactId>'
            f'<version>{kafka.VERSION}</version></dependency>'
        )
        (folder / 'pom.xml').write_text(kafka.POM.replace('</dependencies>', mirror + '</dependencies>'))
        run('MirrorMaker', 'mvn', '-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=lib', cwd=folder)

    return made(f'mirror-maker-{kafka.VERSION}', install) / 'lib/*'


def from_pypi(requirement):
    """A folder from which this Python imports a package and what it requires."""

    def install(folder):
        with tempfile.TemporaryDirectory() as tools:
            run(requirement, sys.executable, '-m', 'venv', tools)
            run(requirement, f'{tools}/bin/pip', 'install', '--disable-pip-version-check', '--target', str(folder), requirement)

    return made(f'{requirement}-{sys.implementation.cache_tag}', install)


def artemis():
    """The class path of Apache ActiveMQ Artemis with its MQTT protocol."""

    def install(folder):
        folder.mkdir()
        parts = ''.join(
            f'<dependency><groupId>org.apache.artemis</groupId><artifactId>{name}</artifactId>'
            f'<version>{ARTEMIS}</version></dependency>'
            for name in ('artemis-server', 'artemis-mqtt-protocol')
        )
        head = kafka.POM.partition('<dependencies>')[0]
        (folder / 'pom.xml').write_text(f'{head}<dependencies>{parts}</dependencies></project>')
        run('Artemis', 'mvn', '-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=lib', cwd=folder)

    return made(f'artemis-{ARTEMIS}', install) / 'lib/*'


def telegraf(*plugins):
    """Telegraf with only these plugins. Compiling it takes a few minutes."""

    def build(folder):
        run(
            'Telegraf',
            'go',
            'install',
            '-tags',
            ','.join(('custom', *plugins)),
            TELEGRAF,
            env={**os.environ, 'GOBIN': str(folder), 'CGO_ENABLED': '0'},
        )

    return made('-'.join((TELEGRAF, *plugins)), build) / 'telegraf'


def telegraf_consumer():
    """The Telegraf that docs/use/other-tools.md needs."""
    return telegraf('inputs.kafka_consumer', 'outputs.file', 'parsers.json', 'serializers.influx')


def modbus_tools():
    """The Telegraf that docs/connect/modbus.md needs, and a folder from which this Python imports pymodbus."""
    return telegraf('inputs.modbus', 'outputs.http', 'serializers.json', 'serializers.influx'), from_pypi('pymodbus==3.8.6')


def bacnet_stacks():
    """Folders from which this Python imports the stack that edgelog-bacnet requires, and another one for its devices."""
    project = tomllib.loads((Path(__file__).resolve().parents[2] / 'edge-agent/bacnet/pyproject.toml').read_text())
    return from_pypi(*project['project']['dependencies']), from_pypi('rusty-bacnet==0.14.0')


def confluent_kafka():
    """A folder from which this Python imports it, with a librdkafka of its own."""
    return from_pypi(CONFLUENT_KAFKA)


def paho_mqtt():
    return from_pypi(PAHO_MQTT)


def schemathesis():
    return from_pypi('schemathesis==4.32.5')


def openapi_python_client():
    return from_pypi('openapi-python-client==0.29.1')


def frameworks():
    """By the heading of each one's loop in docs/reference/clients.md. chdb is ClickHouse as a library."""
    return {
        'FastStream': from_pypi('faststream[kafka]==0.7.9'),
        'Quix Streams': from_pypi('quixstreams==3.28.2'),
        'ClickHouse': from_pypi('chdb==4.6.0'),
    }


def pymongo():
    return from_pypi(PYMONGO)


def testcontainers():
    return from_pypi(TESTCONTAINERS)


def old_kafka_python():
    """A PYTHONPATH with the kafka-python of Debian 12."""
    return f'{from_pypi(OLD_KAFKA_PYTHON)}:{from_pypi(SIX)}'
