"""compose_test.py [--bin DIR]: docker-compose.yml is well formed, and its commands work: without containers, each
service's own command and health check run here, with names and ports translated to loopback and volumes to a folder.
All become healthy within their limits of memory, and events of all three agents stand in the log; then all are stopped
and started again on what their volumes kept, and nothing else: what was in the log still is, and events go on, also
after one broker was killed. A client without a login is refused, and no service has a secret that is not its own. A
volume of a release with one broker continues, and stays open. With --profile kafka the log is the three nodes of
Apache Kafka, by their own settings, and one of them is killed. Exit code 77 where the programs are not built."""
import argparse
import http.client
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pytest

from tests.support.harness import scenario
from tests.compat import kafka
import mosquitto
from tests.support.harness import free_port
from procs import wait_until

ROOT = Path(__file__).resolve().parents[2]
SECONDS = 120  # for each wait on a busy machine
BROKERS = {'broker': 9092, 'broker-2': 9093, 'broker-3': 9094}  # and the port by which this machine reaches each
APACHE = {'kafka': 9192, 'kafka-2': 9193, 'kafka-3': 9194}  # only with their profile
ONCE = {'secrets', 'users', 'invitations'}  # they end when their work is done
RARELY = ['CMD', 'sh', '/opt/edgelog/deploy/compose/rarely.sh']
SERVICES = {*ONCE, 'mqtt', *BROKERS, *APACHE, 'gateway', 'console', 'watch', 'streams', 'connect', 'overheating', 'who-is-in',
            *(f'{what}-{k}' for what in ('site', 'agent', 'devices') for k in (1, 2, 3))}
DURABLE = {**{name: '/data' for name in ('console', 'connect', *BROKERS)}, **{name: '/var/lib/kafka/data' for name in APACHE},
           **{f'agent-{k}': '/data' for k in (1, 2, 3)}, **{f'site-{k}': '/site' for k in (1, 2, 3)}}


def load(log=''):
    """The file as docker compose reads it, `log` being EDGELOG_LOG."""
    import yaml
    text = (ROOT / 'docker-compose.yml').read_text()
    text = text.replace('$$', '$')
    return yaml.safe_load(re.sub(r'\$\{EDGELOG_LOG:-([^}]*)\}', lambda default: log or default[1], text))


def complaints(compose):
    """What docker compose itself would refuse, and what we ask of every service."""
    services, volumes = compose['services'], compose.get('volumes', {})
    if set(services) != SERVICES:
        yield f'expected the services {sorted(SERVICES)}, not {sorted(services)}'
    for name in DURABLE.keys() & set(services):
        own = [volume.split(':') for volume in services[name].get('volumes', [])]
        if not any(source == name and at == DURABLE[name] for source, at, *_ in own):
            yield f'{name}: keeps what must last: expected a volume {name}:{DURABLE[name]}'
    for name, port in ((name, port) for name, port in BROKERS.items() if name in services):
        if services[name].get('ports') != [f'127.0.0.1:{port}:{port}'] or f'{name}:{port}' not in services[name]['command']:
            yield f'{name}: expected port {port} on loopback, in the container and where clients are sent'
    for name, port in APACHE.items():
        places = services[name]['environment']
        if services[name]['ports'] != [f'127.0.0.1:{port}:{port}'] or services[name]['profiles'] != ['kafka'] or \
                f'{name}:{port}' not in places['KAFKA_ADVERTISED_LISTENERS'] or f':{port}' not in places['KAFKA_LISTENERS']:
            yield f'{name}: expected port {port} on loopback, in the container and where clients are sent, and its profile'
    for name, service in services.items():
        if 'image' not in service or 'mem_limit' not in service or ('build' in service) != (name == 'secrets'):
            yield f'{name}: expected image and mem_limit, and build for the service "secrets" alone'
        if name not in APACHE and not isinstance(service.get('command'), list) or not all(isinstance(w, str) for w in service.get('command', [])):
            yield f'{name}: expected a command as a list of strings'
        if name not in ONCE and service.get('restart') != 'unless-stopped':
            yield f'{name}: expected to be started again'
        if name not in ONCE and 'max-size' not in service.get('logging', {}).get('options', {}):
            yield f'{name}: expected a limit on its log'
        if name not in ONCE and 'healthcheck' not in service:
            yield f'{name}: expected a health check'
        elif name not in {*ONCE, *APACHE} and service['healthcheck']['test'][:len(RARELY)] != RARELY:
            yield f'{name}: expected a health check that begins with {RARELY}'
        for other, how in service.get('depends_on', {}).items():
            if other not in services:
                yield f'{name}: depends on {other}, which is not there'
            elif how['condition'] == 'service_healthy' and 'healthcheck' not in services[other]:
                yield f'{name}: waits for the health of {other}, which has no check'
        if 'network_mode' in service:
            yield f'{name}: shares a container\'s network: expected its own, which survives a restart of that container'
        for network in service.get('networks', []):
            if network != 'default' and network not in compose.get('networks', {}):
                yield f'{name}: network {network} is not declared'
        for volume in service.get('volumes', []):
            if volume.split(':')[0] not in volumes:
                yield f'{name}: volume {volume} is not declared'


class Loopback:
    """Translates what a service says about hosts, ports and paths to this machine."""

    def __init__(self, compose, folder):
        self.services, self.folder, self.ports = compose['services'], Path(folder), {}

    def alias(self, name, host):
        """The service that `name` reaches under this name."""
        for other, service in self.services.items():
            networks = service.get('networks', {})
            for network in self.services[name].get('networks', []):
                if isinstance(networks, dict) and host in networks.get(network, {}).get('aliases', []):
                    return other
        return host

    def port(self, name, number):
        key = (name, int(number))
        if key not in self.ports:
            self.ports[key] = free_port()
        return self.ports[key]

    def mounts(self, name):
        """{path in the container: folder here}"""
        volumes = (volume.split(':') for volume in self.services[name].get('volumes', []))
        return {at: self.folder / 'volumes' / source for source, at, *_ in volumes}

    def path(self, name, at):
        return self.mounts(name).get(at, self.folder / 'unnamed' / name / at[1:])

    def paths(self, name, text):
        return re.sub(r'(?<![\w/])/(secrets|site|data|for)\b', lambda m: str(self.path(name, m[0])), text)

    def mount(self, name):
        self.path(name, '/data').mkdir(parents=True, exist_ok=True)
        for at, volume in self.mounts(name).items():
            volume.mkdir(parents=True, exist_ok=True)
            if at.startswith('/for/'):
                self.path(name, '/for').mkdir(exist_ok=True)
                if not (link := self.path(name, '/for') / Path(at).name).exists():
                    link.symlink_to(volume)
        if name not in ONCE:
            for login in self.path(name, '/secrets').glob('kafka.*'):
                if (translated := self.paths(name, login.read_text())) != login.read_text():
                    login.write_text(translated)

    def text(self, name, text):
        """One word of a command, or a configuration file."""
        text = re.sub(r'\b(site|agent):(\d+)\b', lambda m: f'{self.alias(name, m[1])}:{m[2]}', text)
        hosts = '|'.join(map(re.escape, self.services))
        text = re.sub(rf'\b({hosts}):(\d+)\b', lambda m: f'127.0.0.1:{self.port(m[1], m[2])}', text)
        # Ports in the file have four digits, translated ones five: none is translated twice.
        text = re.sub(r'(?<![\d.])(?:127\.0\.0\.1|0\.0\.0\.0):(\d{4})\b', lambda m: f'127.0.0.1:{self.port(name, m[1])}', text)
        text = text.replace('--host 0.0.0.0', '--host 127.0.0.1')
        text = re.sub(r'(port = |--port )(\d{4})\b', lambda m: f'{m[1]}{self.port(name, m[2])}', text)
        text = self.paths(name, text)
        text = text.replace('/opt/edgelog/profiles', str(ROOT / 'firmware-sim/profiles'))
        return text.replace('/opt/edgelog', str(ROOT))

    def command(self, name, words):
        out = [self.text(name, word) for word in words]
        for i, word in enumerate(words[:-1]):
            if word == '--host':
                out[i + 1] = '127.0.0.1'
            elif word == '--port':
                out[i + 1] = str(self.port(name, words[i + 1]))
            elif word == '--config':
                path = self.folder / f'{name}.toml'
                path.write_text(self.text(name, Path(out[i + 1]).read_text()))
                out[i + 1] = str(path)
        return out


def memory_limit(service):
    number, unit = re.fullmatch(r'(\d+)([mg])', service['mem_limit']).groups()
    return int(number) << {'m': 20, 'g': 30}[unit]


def resident_bytes(group):
    """Of all processes of a process group."""
    pages = 0
    for stat in Path('/proc').glob('[0-9]*/stat'):
        try:
            fields = stat.read_text().rpartition(')')[2].split()
        except OSError:
            continue
        if int(fields[2]) == group:
            pages += int(fields[21])
    return pages * os.sysconf('SC_PAGE_SIZE')


class Running:
    def __init__(self, compose, folder, bin_dir, log=BROKERS):
        self.log_nodes = log
        self.wanted = [*log, *BROKERS, *(name for name in compose['services'] if name not in APACHE)]
        self.compose, self.folder, self.loopback = compose, Path(folder), Loopback(compose, folder)
        self.environment = {**os.environ, 'PATH': f'{bin_dir}:/usr/bin:/usr/sbin:{os.environ["PATH"]}'}
        self.processes = {}

    def log(self, name):
        return self.folder / (f'volumes/{name}/server.log' if name in APACHE else f'{name}.log')

    def log_tails(self):
        """The ends of the logs of the services that events pass through. The folder is deleted after a failure too."""
        names = (name for name in self.processes if name.startswith(('devices-', 'agent-', 'mqtt', 'gateway')))
        return '\n'.join(f'== {name}\n{self.log(name).read_text()[-2000:]}' for name in names)

    def start_apache(self, name):
        """By the settings that the file gives its image, which makes server.properties of them."""
        service, port = self.compose['services'][name], self.loopback.port(name, APACHE[name])
        settings = {key[6:].lower().replace('_', '.'): self.loopback.text(name, str(value))
                    for key, value in service['environment'].items() if key != 'KAFKA_HEAP_OPTS'}
        data = self.folder / 'volumes' / name
        node = kafka.ApacheKafka(port, str(data), **{**settings, 'log.dirs': str(data / 'logs')})
        node.jvm = service['environment']['KAFKA_HEAP_OPTS'].split()
        node.start(wait=False)
        self.processes[name] = node.process

    def start(self, name):
        if name in APACHE:
            return self.start_apache(name)
        for other, how in self.compose['services'][name].get('depends_on', {}).items():
            if other not in self.processes:
                self.start(other)
            if how['condition'] != 'service_started':
                self.wait_healthy(other)
        self.loopback.mount(name)
        with open(self.log(name), 'wb') as log:
            self.processes[name] = subprocess.Popen(
                self.loopback.command(name, self.compose['services'][name]['command']), stdout=log,
                stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, env=self.environment_of(name), cwd=self.folder,
                start_new_session=True)

    def environment_of(self, name):
        own = self.compose['services'][name].get('environment', {})
        return {**self.environment, **{key: self.loopback.text(name, str(value)) for key, value in own.items()}}

    def wait_healthy(self, name):
        if name in ONCE:
            assert self.processes[name].wait(SECONDS) == 0, f'{name} failed:\n{self.log(name).read_text()[-2000:]}'
            return
        words = self.compose['services'][name]['healthcheck']['test'][len(RARELY):]  # The script needs a container.
        deadline = time.monotonic() + SECONDS
        while True:
            if name in APACHE and kafka.answers(self.loopback.port(name, APACHE[name])):  # as its image's nc sees it
                return
            run = subprocess.run(['false'] if name in APACHE else self.loopback.command(name, words), capture_output=True,
                                 text=True, env=self.environment_of(name))
            if run.returncode == 0:
                return
            if self.processes[name].poll() is not None or time.monotonic() > deadline:
                raise AssertionError(f'{name} is not healthy: {run.stdout}\n{self.log(name).read_text()[-2000:]}')
            time.sleep(0.3)

    def start_all(self):
        for name in self.wanted:
            if name not in self.processes:
                self.start(name)
        for name in self.wanted:
            self.wait_healthy(name)

    def kafka(self, login=True):
        from confluent_kafka import Consumer
        brokers = ','.join(f'127.0.0.1:{self.loopback.port(name, port)}' for name, port in self.log_nodes.items())
        lines = (self.folder / 'volumes/secrets-broker/kafka.properties').read_text().splitlines()
        admin = dict(line.split('=', 1) for line in lines) if login and self.log_nodes is BROKERS else {}
        return Consumer({'bootstrap.servers': brokers, 'group.id': 'look', **admin,
                         'auto.offset.reset': 'earliest', 'topic.metadata.refresh.interval.ms': 1000, 'log_level': 0})

    def wait_for_events(self, since):
        """Until events of all agents are seen behind the offsets `since` {(topic, partition): offset}. Gives
        {(topic, partition): (its first record, offset behind its last one)}."""
        from confluent_kafka import TopicPartition
        consumer = self.kafka()
        places = [(topic, partition) for topic in ('doors', 'climate') for partition in range(3)]
        consumer.assign([TopicPartition(*place, 0) for place in places])
        seen, wanted, first, end = set(), {'house-1', 'house-2', 'house-3'}, {}, {}
        deadline = time.monotonic() + SECONDS
        while seen != wanted or not all(end.get(place, 0) >= offset for place, offset in since.items()):
            assert time.monotonic() < deadline, f'new events of {sorted(seen)} only; read up to {end}\n{self.log_tails()}'
            for name, process in self.processes.items():
                assert name in ONCE or process.poll() is None, f'{name} has ended:\n{self.log(name).read_text()[-2000:]}'
            message = consumer.poll(1)
            if message and not message.error():
                place = message.topic(), message.partition()
                first.setdefault(place, (message.offset(), message.value()))
                end[place] = message.offset() + 1
                if message.key() and message.offset() >= since.get(place, 0):
                    seen.add(message.key().decode().split('/')[0])
        consumer.close()
        return {place: (first[place], end[place]) for place in first}

    def lake_tables(self):
        """What the catalog lists for the token that the console shows."""
        volumes = self.folder / 'volumes'
        catalog = http.client.HTTPSConnection('127.0.0.1', self.loopback.port('connect', 8181), timeout=SECONDS,
                                              context=ssl.create_default_context(cafile=volumes / 'secrets-connect/catalog-ca.pem'))
        token = (volumes / 'secrets-console/lake.token').read_text().strip()
        catalog.request('GET', '/v1/namespaces/topics/tables', headers={'Authorization': f'Bearer {token}'})
        return [table['name'] for table in json.load(catalog.getresponse()).get('identifiers', [])]

    def is_open(self, seconds):
        from confluent_kafka import KafkaException
        consumer = self.kafka(login=False)
        try:
            return bool(consumer.list_topics(timeout=seconds).brokers)
        except KafkaException:
            return False
        finally:
            consumer.close()

    def shared_secrets(self):
        """Passwords and keys that a service can read although it neither uses nor checks them."""
        readers = {}
        for name in self.compose['services'].keys() - ONCE - APACHE.keys():
            for at in ('/secrets', '/site'):
                for file in self.loopback.path(name, at).rglob('*'):
                    if file.suffix in ('.password', '.key') or file.name == 'cluster':
                        readers.setdefault(file.read_text(), set()).add(name)
        assert len(readers) > 15 and (self.folder / 'volumes/secrets/kafka/ca.key').read_text() not in readers
        allowed = [set(BROKERS), {'gateway', 'mqtt'}, *(pair for k in (1, 2, 3) for pair in (
            {f'agent-{k}', 'mqtt'}, {f'agent-{k}', f'site-{k}'}, {f'devices-{k}', f'site-{k}'}))]
        return [f'{sorted(names)} share a secret' for names in readers.values() if len(names) > 1 and names not in allowed]

    def kill(self, name):
        os.killpg(self.processes[name].pid, signal.SIGKILL)
        self.processes.pop(name).wait()

    def over_their_limits(self):
        return [f'{name}: {size >> 20} MiB resident, more than its mem_limit' for name, process in self.processes.items()
                if (size := resident_bytes(process.pid)) > memory_limit(self.compose['services'][name])]

    def stop(self):
        """SIGTERM to all, those that depend on others first. Gives what did not end in order."""
        bad = []
        for name, process in reversed(list(self.processes.items())):
            if name in APACHE:  # which ends in order only as long as it has a majority
                self.kill(name)
                continue
            if process.poll() is None:
                process.terminate()
                try:
                    process.wait(20)
                except subprocess.TimeoutExpired:
                    os.killpg(process.pid, signal.SIGKILL)
                    process.wait()
                    bad.append(f'{name} did not stop within 20 s of SIGTERM')
            if process.returncode not in (0, -signal.SIGTERM):
                bad.append(f'{name} ended with {process.returncode}: {self.log(name).read_text()[-2000:]}')
        return bad


def continue_alone(compose, bin_dir):
    """A volume in which a broker was alone, as releases before the cluster had it. Gives what is wrong."""
    with tempfile.TemporaryDirectory(prefix='edgelog-compose.') as folder:
        Path(folder, 'volumes/broker/broker').mkdir(parents=True)
        Path(folder, 'volumes/secrets').mkdir()
        Path(folder, 'volumes/secrets/gateway.password').write_text('as before\n')
        running = Running(compose, folder, bin_dir)
        try:
            running.start('broker')
            running.wait_healthy('broker')
            assert running.is_open(SECONDS)
            running.start('agent-1')
            running.wait_healthy('agent-1')
            assert Path(folder, 'volumes/secrets-gateway/gateway.password').read_text() == 'as before\n'
            wait_until(lambda: re.search('uplink.*connected', running.log('agent-1').read_text()), 'the agent logs in', SECONDS)
        finally:
            bad = running.stop()
        return bad


def different_rules(enrolment_acl):
    """The rules that only one of enrolment and deploy/mosquitto.py gives to every site."""
    ours, earlier = ({line for line in text.splitlines() if line.startswith('pattern ') and '%u' in line}
                     for text in (enrolment_acl.read_text(), mosquitto.ACL))
    assert ours
    return [f'only one access list has "{rule}"' for rule in ours ^ earlier]


def on_apache(bin_dir):
    """Events of all agents, before and after one node was killed. Gives what is wrong."""
    with tempfile.TemporaryDirectory(prefix='edgelog-compose.') as folder:
        running = Running(load(','.join(f'{name}:{port}' for name, port in APACHE.items())), folder, bin_dir, APACHE)
        try:
            running.start_all()
            before = running.wait_for_events({})
            running.kill('kafka-2')
            running.wait_for_events({place: end for place, (_, end) in before.items()})
        finally:
            bad = running.stop()
        return bad


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--bin', type=Path, help='folder of the programs; without it the file is only checked')
    parser.add_argument('--profile', choices=['kafka'])
    args = parser.parse_args()
    compose = load()
    if bad := list(complaints(compose)):
        print('\n'.join(f'docker-compose.yml: {line}' for line in bad))
        return 1
    if shutil.which('docker') and subprocess.run(['docker', 'compose', 'version'], capture_output=True).returncode == 0:
        subprocess.run(['docker', 'compose', 'config', '--quiet'], cwd=ROOT, check=True)
    if not args.bin:
        return 0
    programs = {s['command'][0] for s in compose['services'].values() if 'command' in s} - {'sh', 'bash', 'python3', 'mosquitto'}
    scripts = {word.replace('/opt/edgelog', str(ROOT)) for s in compose['services'].values() for word in s.get('command', [])
               if word.startswith('/opt/edgelog/examples')}
    if missing := sorted(p for p in programs | scripts if not (args.bin / p).exists()):
        print(f'SKIPPED: not built: {", ".join(missing)}')
        return 77
    if args.profile:
        bad = on_apache(args.bin.absolute())
        print('\n'.join(bad) or 'events of all agents arrived in Apache Kafka, also after a node was killed')
        return bool(bad)
    # A sanitizer's own memory is several times that of the program.
    measured = b'__asan_init' not in (args.bin / 'edgelog-broker').read_bytes()
    with tempfile.TemporaryDirectory(prefix='edgelog-compose.') as folder:
        bad, before, ports = continue_alone(compose, args.bin.absolute()), {}, {}
        for turn in ('first', 'again'):
            running = Running(compose, folder, args.bin.absolute())
            running.loopback.ports = ports  # as containers keep theirs
            try:
                running.start_all()
                now = running.wait_for_events({place: end for place, (_, end) in before.items()})
                wait_until(lambda running=running: running.lake_tables() == ['climate', 'doors'], 'the lake', SECONDS)
                bad += running.over_their_limits() if measured else []
                bad += [f'agent-{k} is not enrolled' for k in (1, 2, 3)
                        if not Path(folder, f'volumes/agent-{k}/agent/enrolment/enrolled.toml').exists()]
                bad += different_rules(Path(folder, 'volumes/secrets-mqtt/enrol/acl'))
                bad += running.shared_secrets() + ['a client without a login is served'] * running.is_open(3)
                if turn == 'again':
                    running.kill('broker')
                    running.wait_for_events({place: end for place, (_, end) in now.items()})
            finally:
                bad += running.stop()
            bad += [f'{place} began with {first}, and no longer does' for place, (first, _) in before.items()
                    if now[place][0] != first]
            before = now
            shutil.rmtree(Path(folder, 'unnamed'), ignore_errors=True)  # what no volume keeps
        print('\n'.join(bad) or f'{len(SERVICES) - len(APACHE)} services ran twice, events of all agents arrived'
              f'{"" if measured else "; memory not measured: built with a sanitizer"}')
        return bool(bad)


@pytest.mark.full
@pytest.mark.needs('apache_kafka')
@pytest.mark.parametrize('words', [[], ['--profile', 'kafka']], ids=['our_broker', 'apache_kafka'])
def test_compose(words):
    scenario(__name__, *words)


if __name__ == '__main__':
    sys.exit(main())
