"""edgelog-bacnet without a building: the file of points, units and faults, devices that refuse groups, and the outbox."""

import asyncio
import contextlib
import gzip
import io
import itertools
import json
import runpy
import socket
import struct
import subprocess
import sys
import tempfile
import unittest
from collections import Counter
from pathlib import Path
from unittest import mock

from tests.compat import kafka, packages
from tests.support import harness

try:
    harness.postpone_import(__file__, 'bacnet_stacks')
    harness.make_importable(packages.bacnet_stacks()[0])
except kafka.Unavailable as why:
    harness.skip(f'no BACnet stacks: {why}')

from edgelog_bacnet import bbmd, discover, main, model, network, outbox, reader, trunks
from edgelog_bacnet.network import NoAnswer, shortest_float32
from edgelog_bacnet.points import BadFile, Device, ObjectId, Point, as_csv, read_points
from edgelog_bacnet.poller import Poller, Schedule
from edgelog_bacnet.readings import Refused, Sample, reading_of

INPUT = ObjectId('analog-input', 1)
JAPANESE_NAME = b'\x75\x07\x01' + (932).to_bytes(2) + '室温'.encode('cp932')
FILE = 'device,point,field,unit,device_id,address,object\nBüro,Temp,temperature_c,°F,1001,10.0.0.5:47808,analog-input:1\n'
DEVICES = [Device('Büro', 1001, '10.0.0.5:47808', [Point('Temp', INPUT, 'temperature_c', unit='degrees-fahrenheit')])]


class Files(unittest.TestCase):
    def test_a_file_reads_the_same_however_it_was_saved(self):
        for data in (
            FILE.encode(),
            FILE.encode('utf-8-sig'),
            FILE.replace(',', '\t').encode('utf-16'),
            FILE.replace('ü', 'u\u0308').encode(),
            ('sep=;\nEast wing;;\n\n' + FILE.replace(',', ' ; ') + ';;;\nchecked in May\n').encode(),
            FILE.replace('\n', '\r').replace('device_id', 'Device ID').replace('1001', '"1,001"').encode(),
            FILE.replace('1001', '1001.0').replace(':47808', '').replace('analog-input:1', 'AI 1').encode(),
        ):
            self.assertEqual(read_points(data), DEVICES, data)

    def test_each_mistake_names_its_line(self):
        row = FILE.splitlines(keepends=True)[1]
        rows = [
            row,
            row.replace('temperature_c', 'temperature'),
            row.replace('1001', '1002'),
            row.replace('analog', 'binary'),
            row.replace('10.0.0.5:47808', '10005'),
            row.replace('Temp,', 'online,'),
        ]
        with self.assertRaises(BadFile) as raised:
            read_points((FILE + ''.join(rows)).encode())
        for line, expected in zip(
            str(raised.exception).splitlines(),
            (
                'line 3: line 2 already has the key',
                'line 4: .*expected temperature_c',
                'line 5: .* is already device 1001',
                'line 6: .* needs a number',
                'line 7: expected an address',
                'line 8: the point "online"',
            ),
            strict=True,
        ):
            self.assertRegex(line, expected)

    def test_a_factor_is_read_as_a_spreadsheet_writes_it_or_refused(self):
        def factor(text, field='temperature_c'):
            data = f'device_id;object;field;edgelog_factor;factor\n1;AI 1;{field};{text};7\n'.encode()
            return read_points(data)[0].points[0].factor

        self.assertEqual([factor(text) for text in ('', '40', '0,001', '1,00E-03', '-2.5')], [1, 40, 0.001, 0.001, -2.5])
        for text, field in (('1,000', ''), ('2.500', ''), ('0', ''), ('1e999', ''), ('ten', ''), ('2', 'smoke')):
            with self.assertRaisesRegex(BadFile, 'line 2: .*edgelog_factor'):
                factor(text, field)

    def test_names_in_another_encoding_are_read_with_it(self):
        self.assertEqual(read_points(FILE.replace('Büro', '机房').encode('gbk'), 'gb18030')[0].name, '机房')
        self.assertEqual(read_points(FILE.encode('utf-8-sig'), 'gb18030'), DEVICES)
        self.assertEqual(network.mislabelled_text('郑伟'.encode('gbk'), 'gb18030'), '郑伟')  # valid UTF-8 too
        self.assertEqual(network.mislabelled_text('Büro'.encode('cp1252'), ''), 'B\ufffdro')

    def test_a_file_in_an_encoding_that_nothing_names_is_refused(self):
        for encoding in ('cp1252', 'utf-16-le', 'utf-16-be'):
            with self.assertRaisesRegex(BadFile, '--charset'):
                read_points(FILE.encode(encoding))
            self.assertEqual(read_points(FILE.encode(encoding), encoding), DEVICES)

    def test_an_upgrade_keeps_the_names_that_the_installed_version_has_read(self):
        script = runpy.run_path(str(Path(network.__file__).parents[1] / 'keep_keys.py'))['keep_keys']
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / 'points.csv'
        for sent, flags, saved in (('cp1252', '', 'utf-8-sig'), ('utf-8', '--charset gbk', 'utf-8-sig'), ('utf-8', '', 'utf-8')):
            file.write_bytes(FILE.encode(sent))
            script.__globals__['decoded'] = lambda data, _, sent=sent: data.decode(sent)
            script(file, flags)
            self.assertEqual(file.read_bytes(), FILE.encode(saved))

    def test_the_service_takes_a_file_above_the_size_of_a_credential(self):
        unit = (harness.ROOT / 'edge-agent/bacnet/edgelog-bacnet.service').read_text()
        self.assertIn('\nStandardInput=file:/etc/edgelog/points.csv\n', unit)
        rows = ''.join(f'1,AI {i},{"x" * 1000}\n' for i in range(1100))
        done = subprocess.run(
            [sys.executable, '-m', 'edgelog_bacnet', 'check', '-'],
            input=f'device_id,object,note\n{rows}',
            text=True,
            capture_output=True,
            timeout=300,
            env={
                'PYTHONPATH': f'{packages.bacnet_stacks()[0]}:{harness.ROOT / "edge-agent/bacnet"}',
                'PYTHONDONTWRITEBYTECODE': '1',
            },
        )
        self.assertEqual((done.returncode, done.stderr), (0, 'standard input: 1100 points of 1 devices\n'))

    def test_a_mistyped_flag_gets_the_nearest(self):
        said = self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        with mock.patch.object(sys, 'argv', ['edgelog-bacnet', 'run', 'points.csv', '--evry', '5m']):
            self.assertRaises(SystemExit, main.arguments)
        self.assertIn('did you mean --every?', said.getvalue())

    def test_a_name_is_no_formula_and_comes_back_unchanged(self):
        data = as_csv([{'device': '=1+1', 'point': '-5, "cold"', 'value': -5.0, 'device_id': 1, 'object': INPUT}])
        self.assertIn(b'\n\'=1+1,"\'-5, ""cold""",,-5.0,', data)
        self.assertEqual(read_points(data), [Device('=1+1', 1, '', [Point('-5, "cold"', INPUT)])])


class Readings(unittest.TestCase):
    def reading(self, value, unit, name='Temp', flags=None, **point):
        reading = reading_of(Point(name, INPUT, **point), Sample(value, flags, unit))
        return {key: one for key, one in reading.items() if key != 'stream'}

    def test_units_become_those_of_the_model(self):
        self.assertEqual(self.reading(-40, 'degrees-fahrenheit'), {'temperature_c': -40})
        self.assertEqual(self.reading(72, 'degrees-fahrenheit', 'ZoneTempSP'), {'setpoint_c': 22.222})
        self.assertEqual(self.reading(1.5, 'kilowatts'), {'power_w': 1500})
        self.assertEqual(self.reading(12.5, 'pascals'), {'pressure_hpa': 0.125})
        self.assertEqual(shortest_float32(21.299999237060547), 21.3)

    def test_each_unit_that_the_model_converts_is_one_that_a_device_can_report(self):
        reported = {network.unit_name(number) for number in range(256)}
        self.assertEqual({unit for factors in model.FACTORS.values() for unit in factors} - reported, set())

    def test_a_difference_or_a_foreign_unit_never_becomes_a_temperature(self):
        for name, unit in (('Deadband', 'degrees-fahrenheit'), ('Temp', 'delta-degrees-fahrenheit')):
            self.assertEqual(self.reading(2, unit, name), {'value': 2, 'unit': unit})
        self.assertEqual(self.reading(2, 'percent', field='temperature_c'), {'fault': 'wrong-unit: percent'})

    def test_the_many_names_of_a_difference_are_not_converted(self):
        for name in (
            'Temp Error',
            'SetptAdj',
            'DAT_Rise',
            'Throttling Range',
            'Night Setback',
            'Regelabweichung',
            'CHW dT',
            'CHWdT',
            'HW_ΔT',
        ):
            self.assertEqual(model.likely_field(name, 'degrees-fahrenheit'), 'value', name)
        self.assertEqual(model.likely_field('Orangery Temp', 'degrees-fahrenheit'), 'temperature_c')

    def test_a_delta_t_under_a_temperature_is_converted_as_a_difference(self):
        for name, celsius in (
            ('CHW dT', 10),
            ('Delta-T', 10),
            ('Delta Tower Temp', -7.778),
            ('SupplyAirHumidTemp', -7.778),
            ('HW_dTemp', 10),
            ('MixedT', -7.778),
            ('ColdTEMP', -7.778),
            ('AHU-1 DT', -7.778),
        ):
            self.assertEqual(self.reading(18, 'degrees-fahrenheit', name, field='temperature_c'), {'temperature_c': celsius})

    def test_the_unit_of_a_difference_counts_whatever_the_name_and_the_file_say(self):
        self.assertEqual(self.reading(18, 'delta-degrees-fahrenheit', field='temperature_c'), {'temperature_c': 10})
        point = Point('Coil', INPUT, 'temperature_c', unit='degrees-fahrenheit')
        self.assertEqual(reading_of(point, Sample(10, None, 'delta-degrees-kelvin'))['temperature_c'], 10)

    def test_pulses_are_multiplied_by_scale_and_factor(self):
        def meter(scale, **point):
            point = Point('Meter', ObjectId('accumulator', 1), **{'field': 'energy_wh', 'unit': 'kilowatt-hours'} | point)
            reading = reading_of(point, Sample(123456, None, 'kilowatt-hours', scale=scale))
            return reading.get(point.field, reading.get('fault'))

        self.assertEqual(
            [meter(-1), meter(0.5), meter(0), meter(Refused('unknown-property')), meter(-3, factor=40)],
            [12_345_600, 61_728_000, 123_456_000, 123_456_000, 4_938_240],
        )
        self.assertEqual(
            [meter(-1, unit_overrules=True), meter(-1, field='value'), meter(-1, field='value', factor=0.1)],
            [123_456_000, 123_456, 12_345.6],
        )
        self.assertEqual(
            [meter(0.0), meter(400), meter(Refused('busy'))], ['wrong-scale: 0.0', 'wrong-scale: 400', 'wrong-scale: busy']
        )

    def test_the_unit_of_the_device_counts_unless_it_has_none_or_is_overruled(self):
        def celsius(of_device, **more):
            point = Point('Temp', INPUT, 'temperature_c', unit='degrees-fahrenheit', **more)
            return reading_of(point, Sample(50, None, of_device))['temperature_c']

        self.assertEqual(
            [celsius('degrees-celsius'), celsius('no-units'), celsius('degrees-celsius', unit_overrules=True)], [50, 10, 10]
        )

    def test_a_point_in_fault_is_no_reading(self):
        for value, flags, fault in (
            (1, [0, 1, 0, 0], 'fault'),
            (1, [0, 0, 0, 1], 'out-of-service'),
            (float('nan'), None, 'not-a-number'),
            (Refused('unknown-object'), None, 'unknown-object'),
        ):
            self.assertEqual(self.reading(value, 'degrees-celsius', flags=flags), {'fault': fault})

    def test_the_mapping_knows_every_field(self):
        mapping = (harness.ROOT / 'edge-agent/mappings/bacnet.toml').read_text()
        self.assertEqual([field for field in model.FIELDS if f'\n{field} = ' not in mapping], [])


class Controller:
    """Stands in for the network. `refusal` says what becomes of a group: None, Refused, or NoAnswer."""

    def __init__(self, refusal=lambda _group: None):
        self.refusal, self.refused, self.id, self.value, self.unit = refusal, 0, 1, 68.0, 64
        self.ignores, self.flags, self.scale = lambda _wanted: False, [0] * 4, 0

    async def read(self, _address, wanted):
        if self.ignores(wanted):
            raise NoAnswer
        if wanted.name == 'object-list':
            return ObjectId('analog-input', wanted.position) if wanted.position else 2
        if wanted.object.instance == 99 or (wanted.object.type == 'device' and wanted.object.instance != self.id):
            return Refused('unknown-object')
        known = {'present-value': self.value, 'units': self.unit, 'status-flags': self.flags, 'scale': self.scale}
        return known.get(wanted.name, 480)

    async def read_multiple(self, address, group):
        refusal = self.refusal(group)
        self.refused += refusal is not None
        if refusal is NoAnswer:
            raise NoAnswer
        return refusal or {one: await self.read(address, one) for one in group}


def messages(box):
    box.seal()
    requests = [box.remove(0) for _ in range(len(box.waiting))]
    return [json.loads(line) for request in requests for line in gzip.decompress(request.body).splitlines()]


@mock.patch.object(reader, 'PAUSE_SECONDS', 0)
class Polling(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.enterContext(mock.patch('logging.Logger.isEnabledFor', return_value=False))

    def poller(self, controller, instances=range(30)):
        device = Device('d', 1, 'a', [Point(f'Temp {i}', ObjectId('analog-input', i)) for i in instances])
        return Poller(device, reader.Reader(controller, 1, 'a'), outbox.Outbox('http://127.0.0.1', ''), may_move=False)

    async def poll(self, poller, whole=False):
        await poller.poll(whole)
        return [one.get('temperature_c', one.get('fault', 'online')) for one in messages(poller.outbox)]

    async def test_a_device_that_refuses_groups_is_read_whole_and_not_asked_so_again(self):
        for refusal in (
            lambda _: Refused('unrecognized-service'),
            lambda _: NoAnswer,
            lambda _: Refused('service-request-denied'),
            lambda group: Refused('segmentation-not-supported') if len(group) > 6 else None,
            lambda group: Refused('unknown-object') if any(one.object.instance == 99 for one in group) else None,
        ):
            controller = Controller(refusal)
            poller = self.poller(controller, [*range(30), 99])
            self.assertEqual(await self.poll(poller), [20] * 30 + ['unknown-object', 'online'])
            controller.refused = 0
            self.assertEqual((await self.poll(poller), controller.refused), ([], 0))

    async def test_a_request_that_a_device_ignores_costs_only_that_point(self):
        for name in ('present-value', 'status-flags', 'units'):
            controller = Controller()
            poller = self.poller(controller, [1, 2])
            controller.ignores = network.Property(INPUT, name).__eq__
            self.assertEqual(await self.poll(poller), ['no-answer', 20, 'online'])
            controller.ignores = lambda _wanted: False
            self.assertEqual(await self.poll(poller), [20])
            controller.ignores = lambda _wanted: True
            await poller.poll(whole=False)
            self.assertEqual([(one['point'], one['online']) for one in messages(poller.outbox)], [('online', False)])

    async def test_a_device_that_ignores_the_request_for_its_whole_list_is_listed(self):
        controller = Controller()
        controller.ignores = lambda wanted: wanted.name == 'object-list' and wanted.position is None
        self.assertEqual(await discover.list_objects(reader.Reader(controller, 1, 'a')), [INPUT, ObjectId('analog-input', 2)])

    async def test_groups_grow_again_after_a_busy_moment(self):
        controller = Controller(lambda _: Refused('out-of-resources'))
        poller = self.poller(controller)
        await self.poll(poller)
        self.assertEqual(poller.reader.group_size, 1)
        controller.refusal = lambda _: None
        for _ in range(6):
            await self.poll(poller, whole=True)
        self.assertEqual(poller.reader.group_size, 480 // reader.RESULT_BYTES)

    def connect_to_a_device(self, value=JAPANESE_NAME):
        """Returns a client, and the address of a device on loopback that answers each request with this value."""
        loop, device = asyncio.get_running_loop(), self.enterContext(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        device.bind(('127.0.0.1', 0))
        device.setblocking(False)

        def answer():
            request, sender = device.recvfrom(2048)
            routed = request[5] & 0x20
            apdu = request[11:] if routed else request[6:]
            npdu = (b'\x01\x08' + request[6:10] if routed else b'\x01\x00') + b'\x30' + apdu[2:]
            npdu += b'\x3e' + value + b'\x3f'
            device.sendto(b'\x81\x0a' + (len(npdu) + 4).to_bytes(2) + npdu, sender)

        loop.add_reader(device, answer)
        self.addCleanup(loop.remove_reader, device)
        with mock.patch.object(network, 'BACNET_PORT', 0):
            client = network.Network('')
        self.addCleanup(client.port.socket.close)
        return client, f'127.0.0.1:{device.getsockname()[1]}'

    async def test_a_device_on_another_port_is_read_with_its_code_page(self):
        client, address = self.connect_to_a_device()
        for router in ('', '2001:5@'):
            self.assertEqual(await client.read(router + address, network.Property(INPUT, 'object-name')), '室温')

    async def test_a_silent_device_is_not_taken_for_one_that_refuses(self):
        silent = self.enterContext(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        silent.bind(('127.0.0.1', 0))
        with mock.patch.multiple(network, TIMEOUT_SECONDS=1, RETRIES=0):
            client, _ = self.connect_to_a_device()
            with self.assertRaises(NoAnswer):
                await client.read(f'127.0.0.1:{silent.getsockname()[1]}', network.Property(INPUT, 'object-name'))

    async def test_both_forms_of_scale_are_decoded(self):
        for encoded, scale in ((b'\x19\xff', -1), (b'\x19\x02', 2), (b'\x0c' + struct.pack('>f', 0.1), 0.1)):
            client, address = self.connect_to_a_device(encoded)
            read = await client.read(address, network.Property(ObjectId('accumulator', 1), 'scale'))
            self.assertEqual((read, type(read)), (scale, type(scale)))

    async def test_a_meter_is_asked_for_its_scale_until_it_answers(self):
        controller, meter = Controller(), ObjectId('accumulator', 1)
        controller.value, controller.unit, controller.scale = 1000, 19, Refused('busy')
        poller = Poller(
            Device('d', 1, 'a', [Point('Meter', meter)]),
            reader.Reader(controller, 1, 'a'),
            outbox.Outbox('http://127.0.0.1', ''),
            may_move=False,
        )
        self.assertEqual(await self.poll(poller), ['wrong-scale: busy', 'online'])
        controller.scale = -1
        await poller.poll(whole=False)
        self.assertEqual(messages(poller.outbox)[0]['energy_wh'], 100_000)

    async def test_a_trunk_gets_one_request_at_a_time_and_a_dead_station_holds_up_nobody(self):
        controller, shared, under_way, most = Controller(), trunks.Trunks(), Counter(), Counter()
        read = controller.read

        async def slow_read(address, wanted):
            if address.startswith('1:99@'):
                await asyncio.Event().wait()
            under_way[address[0]] += 1
            for name, count in (*under_way.items(), ('all', under_way.total())):
                most[name] = max(most[name], count)
            await asyncio.sleep(0)
            under_way[address[0]] -= 1
            return await read(address, wanted)

        controller.read = slow_read
        dead = reader.Reader(controller, 1, '1:99@r', shared)
        dead.silent = True
        waiting = asyncio.create_task(dead.greet())
        with mock.patch.object(trunks, 'TIMEOUT_SECONDS', 3600):
            await asyncio.gather(
                *(reader.Reader(controller, 1, f'{net}:{station}@r', shared).greet() for net in (1, 2) for station in range(5))
            )
        waiting.cancel()
        self.assertEqual(most, {'1': 1, '2': 1, 'all': 2})

    async def test_devices_on_ip_that_are_lost_together_are_searched_one_after_the_other(self):
        controller, shared = Controller(), trunks.Trunks()
        controller.search = mock.AsyncMock(return_value=set())
        lost = [Poller(Device(f'd{i}', i, '', []), reader.Reader(controller, i, '', shared), None, True) for i in range(5)]
        with mock.patch.object(trunks, 'SEARCHES_APART_SECONDS', 3600):
            searches = [asyncio.create_task(poller.search()) for poller in lost]
            done, _ = await asyncio.wait(searches, return_when=asyncio.FIRST_COMPLETED)
        lost[0].reader.address, lost[0].next_search = '10.0.0.5:47808', 0
        with mock.patch('edgelog_bacnet.poller.SEARCH_QUEUE_SECONDS', 0):
            await lost[0].search()  # it gives up its place, to be asked at its address
        self.assertEqual((len(done), controller.search.await_count), (1, 1))

    async def test_a_trunk_that_is_too_slow_is_named_once(self):
        shared = trunks.Trunks()
        with mock.patch('edgelog_bacnet.poller.log') as log:
            for station in range(3):
                poller = self.poller(Controller(), [1])
                poller.reader = reader.Reader(Controller(), 1, f'2001:{station}@10.0.0.1:47808', shared)
                await self.poll(poller)
                poller.warn_if_slow(70, False, Schedule(60, 900))
        self.assertEqual([call.args[1] for call in log.warning.call_args_list], ['network 2001 behind 10.0.0.1:47808'])

    async def test_a_bbmd_passes_on_the_search_of_a_registered_foreign_device(self):
        loop, server = asyncio.get_running_loop(), self.enterContext(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        server.bind(('127.0.0.1', 0))
        results = [b'\x00\x30', b'\x00\x00']
        i_am = bytes.fromhex('01 08 07d1 01 05 1000 c4 02000007 2201e0 9103 2100')  # device 7, station 5 of network 2001

        def answer():
            request, sender = server.recvfrom(2048)
            function, body = (
                (bbmd.RESULT, results.pop(0))
                if request[1] == bbmd.REGISTER
                else (0x04, socket.inet_aton('127.0.0.9') + (47808).to_bytes(2) + i_am)
            )
            server.sendto(bytes([bbmd.BVLC, function]) + (len(body) + 4).to_bytes(2) + body, sender)

        loop.add_reader(server, answer)
        self.addCleanup(loop.remove_reader, server)
        self.enterContext(mock.patch.object(network, 'broadcast_addresses', return_value=[]))
        self.enterContext(mock.patch.object(bbmd, 'ANSWER_SECONDS', 300))
        with mock.patch.object(network, 'BACNET_PORT', 0):
            client = network.Network('', [f'127.0.0.1:{server.getsockname()[1]}'])
        self.addCleanup(client.port.socket.close)
        self.assertEqual([await client.register(), await client.register()], [False, True])
        async with asyncio.timeout(300):
            while not (found := await client.search(0.05)):
                pass
        self.assertEqual(found, {(7, '2001:5@127.0.0.9:47808')})

    async def test_a_stop_ends_a_request_at_every_moment(self):
        client, address = self.connect_to_a_device()
        errors = []
        asyncio.get_running_loop().set_exception_handler(lambda _, error: errors.append(error))
        for turns in itertools.count():
            reading = asyncio.create_task(client.read(address, network.Property(INPUT, 'object-name')))
            for _ in range(turns):
                await asyncio.sleep(0)
            if not reading.cancel():
                break
            await asyncio.wait([reading])
            self.assertTrue(reading.cancelled(), f'a stop after {turns} turns of the event loop was ignored')
            await client.read(address, network.Property(INPUT, 'object-name'))  # the late answer has come by then
        self.assertEqual(reading.result(), '室温')
        self.assertEqual(errors, [])

    async def test_only_changes_are_sent_until_a_full_reading(self):
        controller = Controller()
        poller = self.poller(controller, [1])
        await self.poll(poller)
        controller.value = 69.8
        self.assertEqual([await self.poll(poller, whole) for whole in (False, False, True)], [[21], [], [21, 'online']])

    async def test_the_value_of_a_broken_sensor_does_not_get_the_flags_of_the_repaired_one(self):
        controller = Controller(lambda _: Refused('unrecognized-service'))
        controller.value, controller.flags = -40.0, [0, 1, 0, 0]
        poller = self.poller(controller, [1])
        self.assertEqual(await self.poll(poller), ['fault', 'online'])

        def repair_before_the_flags(wanted):
            if wanted.name == 'status-flags':
                controller.value, controller.flags = 68.0, [0] * 4

        controller.ignores = repair_before_the_flags
        self.assertEqual(await self.poll(poller), [20])

    async def test_the_value_of_a_sensor_with_a_loose_wire_is_not_taken_for_good(self):
        for first_flags in ([0, 1, 0, 0], reader.UNANSWERED):
            controller = Controller(lambda _: Refused('unrecognized-service'))
            poller = self.poller(controller, [1])
            await self.poll(poller)
            poller.samples[ObjectId('analog-input', 1)].flags = first_flags
            controller.value, controller.flags = -40.0, [0, 1, 0, 0]

            def flap_before_the_flags(wanted, controller=controller):
                if wanted.name == 'status-flags':
                    controller.value, controller.flags = (68.0, [0] * 4) if controller.value < 0 else (-40.0, [0, 1, 0, 0])

            controller.ignores = flap_before_the_flags
            self.assertEqual(await self.poll(poller), ['fault'])

    async def test_a_switch_to_celsius_is_seen_at_once(self):
        controller = Controller()
        poller = self.poller(controller, [1])
        await self.poll(poller)
        controller.value, controller.unit = 20.5, 62
        self.assertEqual(await self.poll(poller), [20.5])

    async def test_another_device_at_the_address_is_not_read(self):
        controller = Controller()
        controller.id = 2
        self.assertEqual(await self.poll(self.poller(controller)), ['other-device-at-its-address'])

    async def posted_by(self, box):
        """Returns the messages of each request."""
        bodies = []
        box.post = lambda request: (bodies.append(gzip.decompress(request.body)), (200, '{"stored":1}'))[1]
        with mock.patch.object(outbox, 'GATHER_SECONDS', 0):
            sending = asyncio.create_task(box.send_forever())
            while box.unsent():
                await asyncio.sleep(0.01)
        sending.cancel()
        return [[json.loads(line) for line in body.splitlines()] for body in bodies]

    async def test_the_readings_of_many_devices_share_a_request(self):
        box = outbox.Outbox('http://127.0.0.1', '')
        for i in range(0, 1200, 3):
            box.add([{'i': i}, {'i': i + 1}, {'i': i + 2}])
        self.assertEqual(
            [[one['i'] for one in request] for request in await self.posted_by(box)], [list(range(1000)), list(range(1000, 1200))]
        )

    async def test_a_full_outbox_drops_the_oldest_and_counts_them(self):
        box = outbox.Outbox('http://127.0.0.1', '', bytes_max=1100)
        with mock.patch.object(outbox, 'MESSAGES_PER_REQUEST', 1):
            box.add([{'i': i} for i in range(10)])
        self.assertEqual(
            [one.get('i', {'dropped': one.get('count')}) for (one,) in await self.posted_by(box)], [0, 8, 9, {'dropped': 7}]
        )
