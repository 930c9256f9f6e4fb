#!/usr/bin/env python3
"""Seeds of the fuzzers from tests/golden: make_corpus.py, run in the root of the tree. What a fuzzer has
found once is a file regression-* beside them, and stays."""
import glob, gzip, os, random, re, subprocess
root = 'tests/fuzz/corpus'

def put(fuzzer, name, data):
    os.makedirs(f'{root}/{fuzzer}', exist_ok=True)
    with open(f'{root}/{fuzzer}/{name}', 'wb') as f: f.write(data)

flexible = {}
for path in glob.glob('common/wire/*.h'):
    text = re.sub(r'\s+', ' ', open(path).read())
    for key, version in re.findall(r'\.key = (\d+), [^}]*?\.flexible = (\d+)', text): flexible[int(key)] = int(version)

messages, served = {}, {}
for line in open('tests/golden/wire/messages.txt'):
    if line.startswith('#'): continue
    key, kind, version, data = line.split(' ')[:4]
    messages.setdefault((int(key), kind), {})[int(version)] = b'' if data == '-' else bytes.fromhex(data)
for (key, kind), versions in messages.items():
    first = flexible.get(key, max(versions))  # the first version of the newer encoding, and the last of the older one
    for version in {min(versions), first - 1, first, max(versions)} & set(versions) if kind in 'qr' else ():
        tags = b'\0' if version >= flexible.get(key, 1 << 15) else b''
        if kind[0] == 'q':
            header = key.to_bytes(2, 'big') + version.to_bytes(2, 'big') + b'\0\0\0\7' + b'\0\4kcat' + tags
            put('request', f'{key}-v{version}', header + versions[version])
            if version == max(versions): served[key] = b'\0' + len(header + versions[version]).to_bytes(2, 'big') + header + versions[version]
        else:
            put('response', f'{key}-v{version}',
                bytes([key, version]) + b'\0\0\0\7' + (b'' if key == 18 else tags) + versions[version])
for key, frame in served.items(): put('served', f'raw-{key}', frame)
put('served', 'raw-all', b''.join(served.values()))
# Requests whose fields the following bytes choose (plausible.h): a topic first, then one API in all its versions.
seeded = random.Random(1)
def asked(api, version): return bytes([1, api, version]) + bytes(seeded.randrange(256) for _ in range(48))
topic = bytes([1, 18, 3, 0, 0, 2, 1, 192, 192, 6, 0])
for api in range(28): put('served', f'chosen-{api}', topic + b''.join(asked(api, version) for version in range(18)))
for life in range(16):
    steps = [asked(seeded.randrange(28), seeded.randrange(18)) for _ in range(30)]
    put('served', f'life-{life}', topic + b''.join(steps[:20]) + b'\x0f' + b''.join(steps[20:]) + b'\x0b')
for line in open('tests/golden/record/batches.txt'):
    name, data = line.split(' ')[:2]
    data = bytes.fromhex(data)
    put('batch', name, data)
    put('decompress', name, bytes([data[22] & 7]) + data[61:])
def i(value, size): return value.to_bytes(size, 'big', signed=True)
def s(text): return i(len(text), 2) + text.encode()
name = s('door') + i(1 << 62, 8) + i(0, 2) + i(5, 4) + i(9, 4)
answer = name + i(3, 4) + i(0, 2) + i(1000, 8) + i(1, 4)
put('uplink', 'look', b'\0\1' + i(7, 8) + i(3, 4) + i(900, 8) + b'\0' + b'\1' + answer)
put('uplink', 'look-nothing-expected', b'\0\1' + i(7, 8) + i(3, 4) + i(900, 8) + b'\1' + b'\xff')
sighting = i(1 << 62, 8) * 2 + i(0, 8) + i(9, 8) + i(1000, 8) + b'\0'
look = i(7, 8) + s('door') + i(3, 4) + i(0, 2) + i(900, 8) + i(1010, 8) + i(0, 8) + i(1, 4) + b'\1' + i(1, 4) + i(1, 4) + sighting
put('uplink', 'answers', b'\1\1' + i(1700000000000, 8) + i(1, 4) + answer + i(1, 4) + look)
stream = s('door') + i(0, 8) + i(9, 8) + i(3, 8) + i(4096, 8) + i(-1, 8) + b'\0'
put('uplink', 'heartbeat', b'\3\1' + s('0.1.0') + i(1700000000000, 8) + b'\1' + i(1 << 30, 8) + i(1, 4) + stream)
for path in glob.glob('edge-agent/mappings/*.toml'): put('mapping_file', os.path.basename(path), open(path, 'rb').read())
for line in open('tests/golden/record/batches.txt'):
    name, data = line.split(' ')[:2]
    if not name.endswith('-30'): put('facts', name, bytes.fromhex(data))
for name, topic, payload in (
        ('plain', 'events/climate/t-1', '{"temperature": 21.50, "unit": "celsius", "n": 17, "boot": 3, "time": "2022-10-09T20:13:08Z"}'),
        ('line', 'line', '{"stream": "doors", "device": "front", "value": {"open": true}, "time": 1665346388}'),
        ('nested', 'zigbee2mqtt/kitchen/door', '{"contact": false, "battery": 97, "update": {"state": "idle", "a": [1, {"b": null}]}}'),
        ('availability', 'zigbee2mqtt/kitchen/availability', '{"state": "online"}'),
        ('escapes', 'events/x/y', '{"a\\"b": "\\u00e4\\n", "n": -1.5e+300, "t": true, "z": null}'),
        ('nordwijk', 'nordwijk/hall', '{"name": "hall", "capability": "contact", "attribute": "open", "value": "1", "number": 4, "boot": 1}'),
        ('calit2', 'calit2/door', '{"date": "07/24/05", "time": "00:30:00", "flow": 7, "count": 3, "number": 4, "boot": 1}'),
        ('nan', 'events/climate/boiler', '{"SI7021-00": {"Temperature": 17.1}, "SI7021-02": {"Temperature": nan}, "x": , "y": -Infinity}'),
        ('bare', 'zigbee2mqtt/kitchen/door/battery', '97'),
        ('text', 'events/doors/front', 'ON'),
        ('tasmota', 'tele/barn/SENSOR', '{"Time": "2023-11-14T22:13:20", "DS18B20": {"Temperature": 20.6}, "TempUnit": "C"}'),
        ('shelly', 'shellyplus1pm-1/events/rpc', '{"method": "NotifyStatus", "params": {"ts": 1631186545.04, "switch:0": {"apower": 8.9, "aenergy": {"total": 1}}}}'),
        ('notice', 'nordwijk/hall', '{"boot": 1, "confirmed": 3, "lost": 4}')):
    put('payload', name, (topic + '\n' + payload).encode())
# Messages between brokers, numbered as their fuzzer does.
for number, message in re.findall(r'case (\d+): decode_and_back<(\w+)>', open('tests/fuzz/cluster_fuzz.cc').read()):
    for version, data in re.findall(rf'^{message}-\d+-v(\d+) (\w+)', open('tests/golden/cluster_messages.txt').read(), re.M):
        put('cluster', f'{message}-v{version}', bytes([int(number), int(version)]) + bytes.fromhex(data))
put('payload', 'discovery',
    b'homeassistant/device/n/config\n{"dev":{"name":"N"},"~":"n","avty":[{"t":"~/a"},{"t":"z/bridge/state"}],'
    b'"avty_mode":"any","cmps":{"s":{"p":"binary_sensor","dev_cla":"smoke","stat_t":"~/s","exp_aft":1,'
    b'"val_tpl":"{{ {2:true}[value_json.v[0]] | default(false) }}","pl_on":true},"t":{"p":"climate","temp_unit":"F",'
    b'"curr_temp_t":"~/s","curr_temp_tpl":"{{ (value_json.t | float / 10) | round(1) }}"}}}\n'
    b'n/s\n{"v":[2],"t":707,"time":1700000000}\nn/a\noffline\nz/bridge/state\noffline\nhomeassistant/device/n/config\n')
put('payload', 'statestream', b''.join(b'homeassistant/sensor/t/%s\n' % one for one in (
    b'state\n21.5', b'device_class\n"temperature"', b'unit_of_measurement\n"K"', b'level\n3', b'friendly_name\n"T"')))
# Sparkplug B: a birth with a name, an alias and a float, and data by alias.
birth = bytes.fromhex('08eaf2f5a8a02b12190a0e537570706c7920566f6c74616765' '10072009' '6566664641' '1800')
put('payload', 'sparkplug-birth', b'spBv1.0/group/NBIRTH/node\n' + birth)
put('payload', 'sparkplug-data', b'spBv1.0/group/DDATA/node/device\n' + bytes.fromhex('12041007' + '5001' + '1802'))
# Text and recordings as people save them; the first byte chooses chunks or the profile.
table = 't;n;x\n2026-12-18T03:00:00Z;Büro 1;21,5\n18.12.2026 03:01;"a ""b""\nc";1.234,5\n03/04/2026 3:00 PM;Hall;-3\n'
for encoding in ('utf-8', 'utf-8-sig', 'utf-16', 'utf-16-be', 'cp1252'):
    for choice in (0, 15, 131): put('text', f'{encoding}-{choice}', bytes([choice]) + table.replace('\n', '\r\n').encode(encoding))
for choice in (0, 2, 5, 13, 21, 29, 44): put('recording', f'table-{choice}', bytes([choice]) + table.encode())
put('recording', 'title', bytes([13]) + ('Report\n\n#,Start,2026\n' + table).replace(';', ',').encode('utf-16'))

imports = {
    'table': (0, table), 'days': (0, 'Date,00:00,06:00,12:00,18:00\n2024-10-27,1,2,3,4\n2024-10-28,5,,7,8\n'),
    'parts': (4, 'Report\n\nDatum;Stunde;x\n27.10.24;3;1,5\n27.10.24;25;70 °F\n'),
    'influx': (1, '#datatype,string,long,dateTime:RFC3339,double,string,string\n,result,table,_time,_value,_field,_measurement\n'
                  ',,0,2024-03-01T08:00:00Z,21.5,x,air\n'),
    'lines': (2, 'air,room=a\\ b x=21.5,n=3i,s="a \\"b",on=t 1709280000000000000\n'),
    'json': (3, '[{"ts":1709280000,"id":"a","x":1e3,"y":{"z":null}},\n{"ts":"2024-03-01 09:00","id":"b","x":"007"}]')}
for name, (form, content) in imports.items():
    for roles in (0, 6): put('import', f'{name}-{roles}', bytes([form, roles]) + content.encode())

# Steps of devices at an input without a server: who acts and what happens then, and the bytes that it sends.
def packet(first, body): return bytes([first, len(body)]) + body
def step(what, data): return bytes([what, len(data)]) + data
for level in 3, 4, 5:
    none = b'\0' * (level == 5)
    def hello(flags, login=('door', 'secret')):
        return packet(0x10, s('MQIsdp' if level == 3 else 'MQTT') + bytes([level, flags, 0, 20]) + b'\5\x11\0\0\0\x3c' * (level == 5)
                      + s('id') + none + s('e/will') + s('gone') + b''.join(map(s, login)))
    def publish(first, number, topic='e/1'): return packet(first, s(topic) + i(number, 2) * (first & 6 > 0) + none + b'{}')
    subscribe = packet(0x82, i(1, 2) + none + s('own') + b'\1' + s('e/#') + b'\2')
    put('stand_in', f'life-{level}', b'\0' + b''.join((
        step(0, hello(0xcc) + publish(0x30, 0) + publish(0x32, 1)), step(2, publish(0x34, 2) + publish(0x32, 3, 'other')),
        step(4, packet(0x62, i(2, 2)) + subscribe), step(0, packet(0x40, i(1, 2)) + packet(0xc0, b'')),
        step(5, hello(0xcc) + publish(0x3a, 1)), step(1, packet(0xa2, i(2, 2) + none + s('own'))), step(3, packet(0xe0, b'')),
        step(18, b''), step(8, hello(0xc6) + publish(0x32, 1)[:5]))))
    head = s('e/1') + i(1, 2) + none
    large = step(32, hello(0xc6) + bytes([0x32, 0x80 | len(head), 0x80, 0x10]) + head) + step(32, b'') * 2  # 64 KiB are missing
    put('stand_in', f'large-{level}', b'\0' + large + step(34, b'') + step(0, packet(0xc0, b'')) + step(192, b''))
    put('stand_in', f'broken-off-{level}', b'\0' + large + step(10, b''))
    for name, flags, login in (('right', 0xcc, ('door', 'secret')), ('wrong', 0xcc, ('door', 'secreT')), ('empty', 0xce, ('door', '')),
                               ('crossed', 0xcc, ('lamp', 'secret')), ('unknown', 0xcc, ('dooR', 'secret')), ('none', 0x0c, ())):
        eager = hello(flags, login) + publish(0x32, 1) + subscribe
        put('stand_in', f'login-{name}-{level}', b'\3' + step(0, eager) + step(6, publish(0x34, 2)) + step(4, packet(0xc0, b'')))
        if level == 4: put('stand_in', f'login-{name}-and-leave', b'\1' + step(24, eager))
put('password_file', 'kinds', ('\ufeff# users\r\n' + ''.join(f'user-{n}:{hashed}\r\n' for n, hashed in enumerate(
    ''.join(re.findall('"(.*)"', text)) for text in re.findall(r'_hash =(.*?);', open('tests/unit/common/sasl/password_file_test.cc').read(), re.S)))
    + 'door:plain').encode())
post, zipped = b'POST /events/doors/front door?a=1&b=%41 HTTP/1.1\r\nHost: a\r\n', gzip.compress(b'{"open":true}' * 9, mtime=0)
put('http', 'plain', post + b'Content-Length: 2\r\n\r\n{}GET http://a/b?c HTTP/1.0\n\n')
put('http', 'chunked', post + b'Transfer-Encoding: chunked\r\n\r\n1;x=y\r\n{\r\n1\r\n}\r\n0\r\nTrailer: 1\r\n\r\n' + post)
for name, coding, body in ('gzip', b'gzip', zipped * 2), ('raw', b'deflate', zipped[10:-8]), ('mislabelled', b'gzip', b'{"a":1}'):
    put('http', name, post + b'Content-Encoding: %s\r\nContent-Length: %d\r\n\r\n%s' % (coding, len(body), body))

# What --print-config shows is a whole configuration with every default, commented out.
if os.path.exists(agent := os.environ.get('EDGELOG_AGENT', 'build/release/bin/edgelog-agent')):
    sample = subprocess.run([agent, '--print-config'], stdout=subprocess.PIPE, check=True).stdout
    put('config', 'sample', sample)
    put('config', 'set', sample.replace(b'\nid = ""', b'\nid = "edge-1"'))
put('config', 'flags', b'#--id edge-1 --uplink.port 1884 --stdin plain-json --uplink.tls true\nsite = "hall"\n')

# Words that decide: libFuzzer finds single characters quickly, whole words less so.
def dictionary(fuzzer, texts, extra=()):
    words = set(extra)
    for text in texts: words |= set(re.findall(r'[A-Za-z_$][A-Za-z0-9_.$-]+', text))
    os.makedirs('tests/fuzz/dict', exist_ok=True)
    with open(f'tests/fuzz/dict/{fuzzer}.dict', 'w') as f:
        for word in sorted(words): f.write('"' + word.replace('\\', '\\\\').replace('"', '\\"') + '"\n')
def lines(path, comments=False): return ''.join(line for line in open(path) if comments or not line.startswith('#'))
tokens = ('[[', ']]', '[', ']', ' = ', '\'\'\'', '"""', '{', '}', '1979-05-27T07:32:00Z', '0x', '1e9', 'inf', '20ms', '64KiB')
mappings = [lines(path) for path in glob.glob('edge-agent/mappings/*.toml')]
dictionary('mapping_file', mappings, tokens)
dictionary('payload', mappings, ('{"', '":', 'true', 'null', '\\u0000', '-1e308', '2022-10-09T20:13:08Z', '07/24/05'))
dictionary('config', [open(path).read() for path in ('tests/fuzz/corpus/config/set',) if os.path.exists(path)], tokens)
