"""An open cluster is secured by the steps of docs/operate/security.md, one broker at a time, while a site's agent and
librdkafka's producer write. Then its certificate is replaced without a restart. Every event must be there once."""

import shutil
import ssl
import sys
import tempfile
from pathlib import Path

from brokers import Brokers
from procs import get, has_librdkafka, metrics, port_answers, raise_when_stopped, wait_until, write_text

from tests.broker.cluster import SKIPPED, TOPIC, Reader, Writer, make_topic
from tests.broker.moving import finish
from tests.compat.secured import SecuredBroker, remove_flag
from tests.e2e.fleet import SECONDS, Fleet, events, records
from tests.support import harness

PORT, FLEET_PORT, RATE = 28_600, 29_600, 500


def roll(log, what, change, flows):
    for index, process in enumerate(log.cluster.processes):
        print(f'{what}: broker {index + 1}', flush=True)
        assert process.stop() == 0, process.tail()
        change(index, process)
        process.start()
        log.cluster.await_ready(index)
        for flow in flows:
            flow()


def check_numbers(log, writer, result):
    assert not any(result[name] for name in ('lost', 'duplicated', 'disordered', 'conflicts', 'errors')), result
    assert len(records(log, TOPIC)) == sum(writer.sent)
    print(f'librdkafka: {sum(writer.sent)} records, each once and in order')


def replace_certificate(log, agent):
    def served():
        return {ssl.get_server_certificate(('localhost', int(each.split(':')[1]))) for each in log.brokers.split(',')}

    pids = [process.pid for process in log.cluster.processes]
    before = served()
    with log.connect('admin') as open_connection:
        certificate, key = log.authority.issue('renewed')
        shutil.copy(key, log.key)
        wait_until(
            lambda: all(log.key.name in get(f'{admin}/readyz')[1] for admin in log.cluster.admins()),
            'the brokers report a key that does not match',
            SECONDS,
        )
        assert served() == before
        shutil.copy(certificate, log.certificate)
        wait_until(lambda: served() == {certificate.read_text()}, 'the brokers serve the new certificate', SECONDS)
        assert open_connection.call('ApiVersions', 0)['error'] == 0
    agent.await_flow()
    assert all(process.running() for process in log.cluster.processes)
    assert pids == [process.pid for process in log.cluster.processes]
    print('the certificate was replaced without a restart')


def secure(log, fleet):
    def add_listeners(index, process):
        process.command += log.listeners(index)

    agent, gateway, open_brokers = fleet.agents[0], fleet.gateway(), log.cluster.bootstrap
    gateway.run_on(open_brokers, write_text(fleet.folder / 'open.toml', '[kafka]\n')).await_ready()
    agent.keep_sending()
    make_topic(open_brokers)
    writer, reader = Writer(open_brokers, RATE), Reader(open_brokers)
    writer.start()
    reader.start()
    roll(log, 'add listeners', add_listeners, [agent.await_flow, writer.await_writes])
    log.await_login()
    log.add_user('gateway', 'gateway')
    gateway.run_on(log.brokers, log.config('gateway')).await_ready()
    check_numbers(log, writer, finish(writer, reader))
    assert any(name.startswith('edgelog_broker_listener_connections') for name in metrics(log.cluster.admins()[0]))
    roll(log, 'remove listen', lambda _, process: remove_flag(process, '--listen'), [agent.await_flow])
    assert not any(port_answers(PORT + index) for index in range(3))
    replace_certificate(log, agent)
    agent.drain()
    fleet.check('the log', events(log))
    assert records(log, 'edgelog.gaps') == []


def main():
    args = harness.parser(__doc__).parse_args()
    raise_when_stopped()
    if not has_librdkafka():
        print('skipped: needs python3-confluent-kafka')
        return SKIPPED
    folder = Path(tempfile.mkdtemp(prefix='edgelog-securing-'))
    print(f'in {folder}', flush=True)
    log = SecuredBroker(args.bin.absolute(), folder, PORT)
    log.cluster = Brokers(log.programs, folder, folder / 'logs', PORT)
    with log.cluster, Fleet(log.programs, folder, FLEET_PORT, ['ams']) as fleet:
        secure(log, fleet)
    shutil.rmtree(folder)
    return 0


if __name__ == '__main__':
    sys.exit(main())
