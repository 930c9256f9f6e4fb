"""What devices see of the agent's two MQTT inputs, and what reaches the log, with a real Mosquitto or without any."""

import json
import signal
import ssl
import subprocess
import sys
from pathlib import Path

from procs import Stack, get, metrics, ready, wait_until

from tests.agent.guarded_site import GuardedSite, Server, cloud, connect
from tests.agent.mqtt_wire import CONNACK, DISCONNECT, PUBACK, PUBREC, Client, Message, short
from tests.support import harness

SMALL_STREAM = '[stream.doors]\nbytes = "1MiB"\nwhen_full = "block"'


def event(value: object, qos: int = 1, device: str = 'door', **more: object) -> Message:
    return Message(f'events/doors/{device}', json.dumps({'v': value, **more}), qos)


def stored(site: GuardedSite) -> list[object]:
    connect(site.port, 'hub').complete(event('end', 1, 'hub'))
    return site.values_before('end')


def heard(watcher: Client, count: int) -> list[object]:
    wait_until(lambda: len(watcher.settle()) >= count, f'a subscriber gets {count} messages', 60)
    return [json.loads(one.payload)['v'] for one in watcher.messages]


def watch(site: GuardedSite, pattern: str = '#') -> Client | None:
    return None if site.alone else site.server.watch(pattern)


def stored_and_heard(site: GuardedSite, watcher: Client | None, count: int) -> list[object]:
    """Waits for so many events. If the site has a server, its subscriber must have got the same ones."""
    wait_until(lambda: site.messages() >= count, f'the agent takes {count} messages', 60)
    got = watcher and heard(watcher, count)
    values = stored(site)
    assert got is None or sorted(map(str, got)) == sorted(map(str, values)), (got, values)
    return values


def a_lamp_cannot_write_a_doors_events(stack: Stack, name: str) -> None:
    with GuardedSite(stack, name).running() as site:
        door = connect(site.port, 'door')
        door.complete(event(1, boot=7, n=1))
        for level in 3, 4, 0x84, 5:
            lamp = connect(site.port, 'lamp', level, will=event('will'))
            lamp.complete(*[event('lamp', qos, boot=7, n=100) for qos in (0, 1, 2)])
            lamp.close()
        denied = 'edgelog_agent_proxy_denied_total{input="site"}'
        wait_until(lambda: metrics(site.admin)[denied] == 16, 'refusals are counted', 60)
        door.complete(event(2, boot=7, n=2), event(3, boot=7, n=3))
        assert door.ask(door.publish(event('wildcard', 0, '#')))[0] == 0
        assert stored(site) == [1, 2, 3]


def a_device_that_sleeps_at_once_is_stored(stack: Stack, name: str, alone: bool = False) -> None:
    with GuardedSite(stack, name, alone=alone).running() as site:
        watcher = watch(site)
        for i in range(0, 40, 2):
            waits = i < 20  # for its CONNACK
            door = connect(site.port, 'door') if waits else Client(site.port)
            hello = b'' if waits else door.hello('door', 'door')
            door.send(hello, door.publish(event(i)), door.publish(event(i + 1, 0)), DISCONNECT)
            door.close()
        if watcher:
            assert heard(watcher, 40) == stored(site)
        else:
            assert sorted(stored_and_heard(site, None, 40), key=str) == sorted(range(40), key=str)


def wills_are_events(stack: Stack, name: str, alone: bool = False) -> None:
    def delayed(value: str, seconds: int) -> Message:
        return event(value)._replace(properties=b'\x18\0\0' + short(seconds))

    with GuardedSite(stack, name, alone=alone).running() as site:
        watcher = watch(site)
        # Mosquitto drops the device by itself if the proxy's ping is late by 3/4 of this, and that will is no event.
        silent = connect(site.port, 'door', 4, 'a', will=event('silent', 0), keep_alive=1 if alone else 8)
        connect(site.port, 'door', 4, 'b', will=event('orderly')).ask(DISCONNECT)
        connect(site.port, 'door', 3, 'c', will=event('vanished', 2)).close()
        connect(site.port, 'door', 5, 'd', will=delayed('late', 1), clean=False).close()
        connect(site.port, 'door', 5, 'e', will=delayed('back in time', 1000), clean=False).close()
        connect(site.port, 'door', 5, 'e', clean=False).ask(DISCONNECT)
        replaced = connect(site.port, 'door', 4, 'f', will=event('rebooted'))
        stranger = Client(site.port)
        assert stranger.ask(stranger.hello('f', 'door', password='wrong')) == (CONNACK, b'\0\4' if alone else b'\0\5')
        complaint = 'wrong password for door' if alone else 'check its user name and password'
        wait_until(lambda: complaint in site.log.read_text(), 'the log names the device', 60)
        replaced.settle()
        connect(site.port, 'door', 4, 'f').ask(DISCONNECT)
        assert silent.answer()[0] == replaced.answer()[0] == 0
        assert sorted(map(str, stored_and_heard(site, watcher, 4))) == ['late', 'rebooted', 'silent', 'vanished']


def clients_are_treated_as_by_the_server(stack: Stack, name: str) -> None:
    def answers(port: int) -> list[object]:
        door, lamp = connect(port, 'door', name='esp'), connect(port, 'lamp', name='esp')
        found: list[object] = [door.complete(event(qos, qos), Message('local/a', '', qos)) for qos in (1, 2)]
        found.append(lamp.ask(lamp.publish(Message('local/a', ''), duplicate=True), lamp.subscribe('local/b')))
        for level, client_id, clean in (6, 'a', True), (4, '', True), (4, '', False), (3, '', True):
            client = Client(port, level)
            found.append(client.ask(client.hello(client_id, 'hub', clean)))
        return found

    with GuardedSite(stack, name, 'use_username_as_clientid true').running() as site:
        proxied, direct = answers(site.port), answers(site.server.port)
        assert proxied == direct, (proxied, direct)
        connect(site.port, 'door', 3, flags=0x08)  # the QoS of a will, without a will


def a_sender_learns_of_a_refusal(stack: Stack, name: str, alone: bool = False) -> None:
    with GuardedSite(stack, name, alone=alone).running() as site:
        watcher, door, large = watch(site), connect(site.port, 'door', 5), event('large', pad='x' * (2 << 20))
        for qos, kind in (1, PUBACK), (2, PUBREC):
            [(found, body)] = door.complete(large._replace(qos=qos))
            reason = body[2:].replace(b',', b'')
            assert found == kind and reason[0] == 0x83 and b'%d' % len(large.payload) in reason and b'524288' in reason, body
        assert connect(site.port, 'door').complete(large) == [(PUBACK, b'\0\1')]
        assert alone or heard(watcher, 3) == ['large'] * 3
        wait_until(
            lambda: [one['bytes'] for one in site.records('edgelog.dead-letters')] == [len(large.payload)] * 3,
            'dead letters have the true size',
            60,
        )


def fill_log(site: GuardedSite, qos: int) -> tuple[Client, list[Message]]:
    """Sends more than the stream and the proxy's memory hold, and then a command that must arrive."""
    site.uplink.cut()
    watcher, hub = watch(site, 'local/#'), connect(site.port, 'hub', will=Message('local/will', '{"v":"will"}'))
    events = [event(i, qos, pad=ssl.RAND_bytes(10_000).hex()) for i in range(500)]
    hub.send(*map(hub.publish, events), hub.publish(Message('local/lamp', '{"v":"on"}')))
    if watcher:
        assert heard(watcher, 1) == ['on']
    else:
        wait_until(lambda: 'local/lamp' in get(f'{site.admin}/')[1], 'the agent has read up to the command', 60)
    return hub, events


def a_full_log_drops_qos_0_by_name(stack: Stack, name: str, alone: bool = False) -> None:
    with GuardedSite(stack, name, streams=SMALL_STREAM, alone=alone).running() as site:
        hub, events = fill_log(site, 0)
        assert hub.complete(Message('local/lamp', '', 1)) == [(PUBACK, b'\0\1')]
        site.uplink.restore()
        values = site.values_before(len(events) - 1)
        dropped = len(events) - 1 - len(values)
        assert values == sorted(values) and dropped > 0

        def counted() -> int:
            gaps = site.records('edgelog.gaps')
            assert all('count' in gap for gap in gaps), gaps
            return sum(gap['count'] for gap in gaps)

        wait_until(lambda: counted() == dropped, 'gaps count the rest', 60)


def a_full_log_loses_no_qos_1(stack: Stack, name: str, alone: bool = False) -> None:
    with GuardedSite(stack, name, streams=SMALL_STREAM, alone=alone).running() as site:
        hub, events = fill_log(site, 1)
        site.uplink.restore()
        acks = list(iter(hub.answer, (0, b'')))
        assert acks == [(PUBACK, short(i + 1)) for i in range(len(acks))] and len(acks) < len(events)
        hub = connect(site.port, 'hub')
        for first in range(len(acks), len(events), 20):
            hub.complete(*events[first : first + 20])
        assert stored(site) == list(range(len(events)))


def a_bridges_retained_message_is_one_event(stack: Stack, name: str) -> None:
    with GuardedSite(stack, name).running() as site:
        watcher = site.server.watch('events/#')
        far = Server(
            stack.data / 'far',
            stack.ports.site(1),
            f'connection up\naddress 127.0.0.1:{site.port}\ntopic events/# out 1\n'
            'local_username hub\nremote_username hub\nremote_password secret\nrestart_timeout 1\nnotifications false',
        )
        try:
            far.start()
            door = connect(far.port, 'door')
            door.complete(event('open')._replace(retain=True))
            site.values_before('open')
            site.agent.stop()
            count = len(watcher.settle())
            site.start_agent()
            heard(watcher, count + 1)
            door.complete(event('shut')._replace(retain=True), event('open')._replace(retain=True), event('end'))
            assert site.values_before('end') == ['open', 'shut', 'open']
        finally:
            far.process.stop()


def a_missing_server_shows_without_any_device(stack: Stack, name: str) -> None:
    with GuardedSite(stack, name).running() as site:
        site.agent.stop()
        site.server.process.stop()
        site.agent.start()
        wait_until(lambda: 'nothing listens there' in site.log.read_text() and not ready(site.admin), 'the agent says so', 60)
        site.server.start()
        wait_until(lambda: ready(site.admin), 'the agent is ready', 60)


def without_the_check_qos_is_unchanged(stack: Stack, name: str) -> None:
    with GuardedSite(stack, name, source='check_access = false').running() as site:
        door = connect(site.port, 'door')
        door.ask(door.subscribe('events/#', 1))
        door.complete(event(1, 0))
        assert door.messages == [event(1, 0)] and stored(site) == [1]


def a_burst_outlasts_the_servers_default_queue(stack: Stack, name: str) -> None:
    (stack.data / 'password').write_text('secret')
    source = f'kind = "mqtt"\nport = {stack.ports.site(0)}\nuser = "hub"\npassword_file = "{stack.data}/password"'
    with GuardedSite(stack, name, 'max_queued_messages 1000', source).running() as site:
        door = connect(site.server.port, 'door')
        site.agent.signal(signal.SIGSTOP)  # like a disk that stalls
        for first in range(0, 5000, 500):
            door.complete(*map(event, range(first, first + 500)))
        door.complete(event('end'))
        site.agent.signal(signal.SIGCONT)
        assert site.values_before('end') == list(range(5000))


def certify(path: Path) -> ssl.SSLContext:
    subprocess.run(
        [
            'openssl',
            'req',
            '-x509',
            '-newkey',
            'ec',
            '-pkeyopt',
            'ec_paramgen_curve:P-256',
            '-nodes',
            '-subj',
            '/CN=site',
            '-addext',
            'subjectAltName=DNS:localhost,IP:127.0.0.1',
            '-keyout',
            f'{path}.key',
            '-out',
            f'{path}.pem',
        ],
        check=True,
        capture_output=True,
    )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(f'{path}.pem')
    return context


def devices_connect_with_tls(stack: Stack, name: str, alone: bool = False) -> None:
    own, far = stack.data / 'proxy', stack.data / 'server'
    trust, _ = certify(own), certify(far)
    keys = f'certificate_file = "{own}.pem"\nkey_file = "{own}.key"' + ('' if alone else f'\nca_file = "{far}.pem"')
    with GuardedSite(stack, name, f'certfile {far}.pem\nkeyfile {far}.key', keys, alone=alone).running() as site:
        door, plain = connect(site.port, 'door', tls=trust), Client(site.port)
        assert plain.ask(plain.hello('lamp', 'lamp'))[0] != CONNACK
        wait_until(lambda: 'takes TLS only' in site.log.read_text(), 'the log names the cause', 60)
        lamp = connect(site.port, 'lamp', tls=certify(own))  # renewed
        door.complete(event(1, pad='x' * 100_000))
        lamp.send(lamp.publish(event('end', 1, 'lamp')), DISCONNECT)
        lamp.close()
        assert site.values_before('end') == [1]


def the_agent_subscribes_with_tls(stack: Stack, name: str) -> None:
    path = stack.data / 'server'
    trust = certify(path)
    (stack.data / 'password').write_text('secret')
    source = (
        f'kind = "mqtt"\nhost = "localhost"\nport = {stack.ports.site(0)}\nca_file = "{path}.pem"\n'
        f'user = "hub"\npassword_file = "{stack.data}/password"'
    )
    with GuardedSite(stack, name, f'certfile {path}.pem\nkeyfile {path}.key', source).running() as site:
        large = event('large', pad='x' * (2 << 20))
        connect(site.server.port, 'door', tls=trust).complete(event(1), large, event('end'))
        assert site.values_before('end') == [1]
        # A device may be named like the agent's own test messages.
        connect(site.server.port, 'hub', tls=trust).complete(event(2, 1, 'edgelog-test'), event('last', 1, 'edgelog-test-2'))
        assert site.values_before('last') == [1, 'end', 2]
        wait_until(
            lambda: [one['bytes'] for one in site.records('edgelog.dead-letters')] == [len(large.payload)],
            'the dead letter has the true size',
            60,
        )


SCENARIOS = [
    a_lamp_cannot_write_a_doors_events,
    a_device_that_sleeps_at_once_is_stored,
    wills_are_events,
    clients_are_treated_as_by_the_server,
    a_sender_learns_of_a_refusal,
    a_full_log_drops_qos_0_by_name,
    a_full_log_loses_no_qos_1,
    a_bridges_retained_message_is_one_event,
    a_missing_server_shows_without_any_device,
    without_the_check_qos_is_unchanged,
    devices_connect_with_tls,
    the_agent_subscribes_with_tls,
    a_burst_outlasts_the_servers_default_queue,
]
ALSO_ALONE = [
    a_device_that_sleeps_at_once_is_stored,
    wills_are_events,
    a_sender_learns_of_a_refusal,
    a_full_log_drops_qos_0_by_name,
    a_full_log_loses_no_qos_1,
    devices_connect_with_tls,
]


def main() -> int:
    parser = harness.parser(__doc__)
    parser.add_argument('--base-port', type=int, default=21092)
    parser.add_argument('--alone', action='store_true', help='the scenarios that need no server, with server = "none"')
    parser.add_argument('only', nargs='*', default=[''], help='parts of the names of scenarios')
    args = parser.parse_args()
    chosen = {
        f'site-{k}': one
        for k, one in enumerate(ALSO_ALONE if args.alone else SCENARIOS)
        if any(part in one.__name__ for part in args.only)
    }
    if unknown := [part for part in args.only if not any(part in one.__name__ for one in chosen.values())]:
        parser.error(f'no scenario has {unknown[0]} in its name')
    with cloud(args, list(chosen)) as stack:
        for name, scenario in chosen.items():
            print(scenario.__name__, flush=True)
            scenario(stack, name, **({'alone': True} if args.alone else {}))
    return 0


if __name__ == '__main__':
    sys.exit(main())
