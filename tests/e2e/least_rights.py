"""The pipeline on a log with TLS, logins and ACLs, each program with only the rights of its role.

users      `edgelog user` adds, changes and removes
pipeline   every event once, through gateway, sink, source, streams and console
mistakes   each program names cause and remedy of each mistake; the events wait, and none is dropped
move       a running fleet moves here from another log, by the steps of docs/install/moving-to-kafka.md"""

import json
import os
import shutil
import socket
import ssl
import subprocess
import tempfile
import threading
from contextlib import contextmanager, suppress
from pathlib import Path
from unittest import mock

from procs import get, metrics, raise_when_stopped, wait_until, write_text

from tests.compat import kafka
from tests.compat.secured import LOGS, Authority, SecuredBroker
from tests.e2e.fleet import ROLES, SECONDS, Fleet, events, records
from tests.support import harness

LOG_PORT, FORMER_PORT, FLEET_PORT, ROOMS = 28_000, 28_400, 29_000, 50


def check_password_file_under_sudo(log, folder):
    (home := folder / 'home').mkdir()
    try:
        os.chown(home, 1, 1)
    except OSError:
        return  # only root has other users
    with mock.patch.dict(os.environ, SUDO_UID='1'):
        for place in (home, folder):
            log.edgelog('user', 'add', 'analyst', '--role', 'reader', '--topics', 'meters', '--password-file', place / 'secret')
    assert [(place / 'secret').stat().st_uid for place in (home, folder)] == [1, 0]
    log.edgelog('user', 'remove', 'analyst', '--yes')


def check_reader_of_replacements(log, user):
    """A login that cannot tell whether a meter was replaced gets no figure."""
    log.edgelog('topic', 'create', 'counters')
    log.edgelog('produce', 'counters', '--key', 'ams/main', lines='{"energy_wh":1}\n{"energy_wh":3}\n')
    query = 'query', 'SELECT sum(consumption(energy_wh)) AS wh FROM counters'
    log.edgelog('user', 'add', user, '--role', 'reader', '--topics', 'counters', '--replace')
    assert log.edgelog(*query, user=user).split() == ['wh', '2']
    with log.connect('admin') as client:
        topic, literal, every_operation, deny = 2, 3, 2, 2
        rule = {'type': topic, 'name': 'edgelog.undone', 'pattern': literal, 'principal': f'User:{user}', 'host': '*'}
        client.call('CreateAcls', 3, acls=[{**rule, 'operation': every_operation, 'permission': deny}])
    wait_until(lambda: 'deny' in log.edgelog('user', 'describe', user), 'the rule applies')
    assert 'may not read edgelog.undone' in log.edgelog(*query, user=user, code=1)
    log.edgelog('topic', 'delete', 'counters', '--yes')


def users(log, folder):
    log.edgelog('topic', 'create', 'meters')
    file = folder / 'made.password'
    add = ('user', 'add', 'billing', '--role', 'reader', '--topics', 'meters,site-*', '--password-file', file)
    own = [] if isinstance(log, SecuredBroker) else ['edgelog.undone']  # Our broker lets every reader read it.
    assert log.edgelog(*add) == f'Created user billing: {5 + len(own)} rights added, 0 removed\n'
    password = file.read_text()
    assert len(password) > 30 and file.stat().st_mode & 0o077 == 0
    assert log.edgelog(*add) == 'Updated user billing: 0 rights added, 0 removed\n' and file.read_text() == password
    assert f'billing\tyes\t{", ".join([*own, "meters", "site-*"])}\t-\tbilling*\n' in log.edgelog('user', 'list')

    assert 'to the one in' in log.edgelog('user', 'password', 'billing', '--password-file', log.password_file('billing'))
    assert 'lacks the right' in log.edgelog('produce', 'meters', user='billing', lines='1\n', code=1)
    assert 'may not manage users' in log.edgelog('user', 'list', user='billing', code=1)
    replaced = log.edgelog('user', 'add', 'billing', '--role', 'writer', '--topics', 'meters', '--replace')
    assert f'2 rights added, {4 + len(own)} removed' in replaced
    log.edgelog('produce', 'meters', user='billing', lines='2\n')
    assert 'lacks the right' in log.edgelog('consume', 'meters', user='billing', code=1)
    assert log.edgelog('consume', 'meters', '--values') == '2\n'

    assert 'needs --topics' in log.edgelog('user', 'add', 'billing', '--role', 'sink', code=2)
    assert 'expected a name' in log.edgelog('user', 'add', 'billing', '--role', 'reader', '--topics', '*-a', code=2)
    listed = log.edgelog('user', 'list')
    for name in ('*', 'ANONYMOUS'):
        assert '--no-password' in log.edgelog('user', 'add', name, '--role', 'admin', code=2)
    if isinstance(log, SecuredBroker):  # Apache Kafka takes names of any length
        for name in ('billing', 'newcomer'):
            assert 'may have been made' not in log.edgelog(
                'user', 'add', name, '--role', 'reader', '--topics', 'meters', '--groups', 'g' * 5000, '--replace', code=1
            )
    assert log.edgelog('user', 'list') == listed
    check_password_file_under_sudo(log, folder)
    foreign = subprocess.run(
        [
            log.programs / 'edgelog',
            'user',
            'add',
            'jürgen',
            '--role',
            'reader',
            '--topics',
            'meters',
            '--brokers',
            log.brokers,
            '--kafka-config',
            log.config('admin'),
        ],
        capture_output=True,
        text=True,
    )
    assert 'Created user jürgen' in foreign.stdout and 'is not ASCII' in foreign.stderr
    log.edgelog('user', 'remove', 'jürgen', '--yes')
    check_reader_of_replacements(log, 'billing')
    assert '--yes' in log.edgelog('user', 'remove', 'billing', code=2)
    log.edgelog('user', 'remove', 'billing', '--yes')
    assert 'there is no user' in log.edgelog('user', 'describe', 'billing', code=1)
    log.edgelog('topic', 'delete', 'meters', '--yes')


def all_programs(fleet):
    return [fleet.gateway(), fleet.sink(), fleet.source(ROOMS), fleet.streams(), fleet.console()]


def check_pipeline(log, fleet):
    console = fleet.programs[-1]
    for program in fleet.programs:
        program.await_ready()
    wait_until(
        lambda: all(agent.name in get(f'{console.admin}/api/v1/agents')[1] for agent in fleet.agents),
        'the console shows the agents',
        SECONDS,
        [console],
    )
    for agent in fleet.agents:
        agent.drain()
    fleet.check('the log', events(log))
    wait_until(lambda: len(fleet.sunk()) >= fleet.made(), 'the sink has all', SECONDS, fleet.programs)
    fleet.check('the sink', fleet.sunk())
    wait_until(lambda: len(records(log, 'entries')) >= fleet.made(), 'the query has all', SECONDS, fleet.programs)
    fleet.check('the query', events(log, 'entries'))
    rooms = [room for (room,) in fleet.sql('source', 'SELECT id FROM rooms ORDER BY id')]
    wait_until(lambda: len(records(log, 'rooms')) >= len(rooms), 'the source has all', SECONDS, fleet.programs)
    assert sorted(int(record['key']) for record in records(log, 'rooms')) == rooms
    assert records(log, 'edgelog.gaps') == [] and records(log, 'edgelog.dead-letters') == []
    groups = [json.loads(line)['name'] for line in log.edgelog('group', 'list', '--json', user='console').splitlines()]
    assert 'connect-doors' in groups, groups
    assert 'lacks the right' in log.edgelog('consume', 'doors', user='console', code=1)


def pipeline(log, folder):
    for user, role in ROLES.items():
        log.add_user(user, *role)
    with Fleet(log.programs, folder, FLEET_PORT, ['ams', 'rtm']) as fleet:
        for agent in fleet.agents:
            agent.send(1000)
        for program in all_programs(fleet):
            program.run_on(log.brokers, log.config(program.name)).await_ready()
            fleet.agents[0].send(100)
        check_pipeline(log, fleet)
        wait_until(
            lambda: len(log.edgelog('worker', 'list', '--names', user='console').split()) == 3,
            'sink, source and streams have announced themselves',
            SECONDS,
        )


@contextmanager
def expired_server(authority):
    """Its address. It only shakes hands: a broker would not start with this certificate."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue('expired', '20210101000000Z'))

    def serve():
        while listener.fileno() >= 0:
            with suppress(OSError):
                context.wrap_socket(listener.accept()[0], server_side=True).close()

    with socket.create_server(('127.0.0.1', 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield f'localhost:{listener.getsockname()[1]}'


def explain_wrong_settings(log, fleet, expired):
    no_tls = {'security.protocol': 'sasl_plaintext', 'ssl.ca.location': None, 'sasl.mechanism': 'SCRAM-SHA-512'}
    for brokers, changes, parts in [
        (log.brokers, {'sasl.password_file': write_text(fleet.folder / 'wrong', 'wrong\n')}, ['check sasl.username']),
        (log.brokers, {'ssl.ca.location': Authority(fleet.folder / 'stranger').file}, ['is not signed by', 'CA file']),
        (log.addresses(host='127.0.0.1'), {}, ['certificate is for', 'connect to a name that it has']),
        (expired, {}, ['expired', 'renew it']),
        (log.addresses('sasl_plaintext'), {}, ['does not speak TLS']),
        (log.brokers, no_tls, ['expects TLS']),
    ]:
        for program in fleet.programs:
            program.kill()
            program.run_on(brokers, log.config(program.name, changes))
        fleet.agents[0].send(100)
        for program in fleet.programs:
            program.await_complaint(*parts)
            print(f'{program.name}: {program.reason.strip()}', flush=True)
        done = subprocess.run(
            [log.programs / 'edgelog', 'status', '--brokers', brokers, '--kafka-config', log.config('console', changes)],
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 1 and all(part in done.stderr for part in parts), done


def take_rights(log, programs):
    for program in programs:
        log.edgelog('user', 'add', program.name, '--role', 'writer', '--topics', 'unrelated', '--replace')


def explain_and_grant(log, fleet, programs):
    fleet.agents[0].send(100)
    for program in programs:
        program.await_complaint('edgelog user add')
        print(f'{program.name}: {program.reason.strip()}', flush=True)
    for program in programs:
        log.edgelog('user', 'add', program.name, '--role', *ROLES[program.name])
    for program in programs:
        program.await_ready()


def explain_missing_rights(log, fleet):
    """They lack rights at their start, and lose them later. None needs a restart."""
    take_rights(log, fleet.programs)
    for program in fleet.programs:
        program.run_on(log.brokers, log.config(program.name))
    explain_and_grant(log, fleet, fleet.programs)
    take_rights(log, fleet.programs)
    fleet.sql('source', f"INSERT INTO rooms VALUES ({ROOMS}, 'annex')")
    explain_and_grant(log, fleet, fleet.programs)


def mistakes(log, folder):
    for user, role in ROLES.items():
        log.add_user(user, *role)
    with Fleet(log.programs, folder, FLEET_PORT, ['ams']) as fleet, expired_server(log.authority) as expired:
        all_programs(fleet)
        explain_wrong_settings(log, fleet, expired)
        explain_missing_rights(log, fleet)
        check_pipeline(log, fleet)


def leave_unacknowledged(former, agent):
    """The former log gets events of which the agent never hears; then its link is down."""
    agent.link.deaf = True
    agent.send(10)
    wait_until(lambda: (f'{agent.name}/{agent.name}', agent.made - 10) in events(former), 'the batch has landed', SECONDS)
    agent.link.cut()
    agent.link.deaf = False
    agent.send(100)


def move_sink(sink, fleet, former, log):
    wait_until(lambda: len(fleet.sunk()) == len(events(former)), 'the sink has read the former log', SECONDS, [sink])
    sink.stop()
    fleet.sql('sink', "DELETE FROM edgelog_offsets WHERE connector = 'doors'")
    sink.run_on(log.brokers, log.config('sink'))


def move(log, folder):
    with (
        SecuredBroker(log.programs, folder / 'former', FORMER_PORT, 1) as former,
        Fleet(log.programs, folder, FLEET_PORT, ['busy', 'cut-off', 'idle']) as fleet,
    ):
        for each in (former, log):
            for user in ('gateway', 'sink'):
                each.add_user(user, *ROLES[user])
        former.edgelog('topic', 'create', 'doors', '--partitions', '7')
        busy, cut_off, idle = fleet.agents
        old, new, sink = fleet.gateway('old'), fleet.gateway('new'), fleet.sink()
        old.run_on(former.brokers, former.config('gateway'))
        sink.run_on(former.brokers, former.config('sink'))
        busy.keep_sending()
        for agent in (cut_off, idle):
            agent.send(100)
            wait_until(lambda agent=agent: agent.acknowledged() == 100, f'{agent.name} has sent', SECONDS, [old])
        leave_unacknowledged(former, cut_off)

        moved = (log.brokers, log.config('gateway'), '--log-generation', 1)
        new.run_on(*moved, '--former-brokers', former.brokers, '--former-kafka-config', former.config('gateway'))
        new.await_complaint('ready to take over')
        busy.await_flow()
        old.stop()
        new.await_ready()
        wait_until(lambda: metrics(idle.admin).get('edgelog_agent_checks_total'), 'the idle site has met the new log', SECONDS)
        busy.await_flow()
        move_sink(sink, fleet, former, log)
        cut_off.link.restore()
        cut_off.drain()

        before = events(former)
        assert records(former, 'edgelog.gaps') == []
        former.stop()
        new.run_on(*moved[:2]).await_complaint('log_generation')  # forgotten: no agent may take that for a loss
        new.run_on(*moved).await_ready()
        idle.send(100)
        for agent in (busy, idle):
            agent.drain()
        after = events(log)
        fleet.check(f'both logs ({len(before)} + {len(after)})', before + after)
        assert records(log, 'edgelog.gaps') == []
        wait_until(lambda: len(fleet.sunk()) >= fleet.made(), 'the sink has all', SECONDS, [sink])
        fleet.check('the sink', fleet.sunk())


def main():
    scenarios = {each.__name__: each for each in (users, pipeline, mistakes, move)}
    parser = harness.parser(__doc__)
    parser.add_argument('scenarios', nargs='+', choices=scenarios)
    parser.add_argument('--log', choices=LOGS, default='cloud-broker')
    parser.add_argument('--nodes', type=int, default=3)
    args = parser.parse_args()
    raise_when_stopped()
    for name in args.scenarios:
        folder = Path(tempfile.mkdtemp(prefix=f'edgelog-{name}-'))
        print(f'{name}, in {folder}', flush=True)
        with LOGS[args.log](args.bin.absolute(), folder / 'log', LOG_PORT, args.nodes, [*ROLES, 'billing']) as log:
            scenarios[name](log, folder)
        shutil.rmtree(folder)


if __name__ == '__main__':
    try:
        main()
    except kafka.Unavailable as why:
        harness.skip(str(why))
