"""What the suites run against: a log that speaks Kafka, which can be started, killed with -9, and started again
on the same data."""
import os, shutil, socket, subprocess, tempfile, threading, time, urllib.request
from pathlib import Path
from tests.compat import kafka

from brokers import Brokers
from procs import Trouble


BASE = int(os.environ.get("EDGELOG_COMPAT_PORT", 21100))  # so that several can run side by side


def free_ports(count):
    """`count` neighbouring ports that nobody listens on."""
    for base in range(BASE + os.getpid() % 400 * 2, BASE + 890 - count):
        taken = []
        try:
            for port in range(base, base + count):
                s = socket.socket()
                taken.append(s)
                s.bind(('127.0.0.1', port))
            return base
        except OSError: continue
        finally:
            for s in taken: s.close()
    raise RuntimeError('no free ports')


class Target:
    nodes = 1

    def __init__(self):
        self.data = tempfile.mkdtemp(prefix='edgelog-compat-')
        self.port = free_ports(3)
        self.bootstrap = f'127.0.0.1:{self.port}'
        self.remembered = {}  # what a suite has left for after the kill

    def crash(self, index):
        """Kills that broker with -9 and starts it again."""
        self.kill()
        self.start()

    def admins(self): return [f'http://127.0.0.1:{self.port + 1}']

    def metric(self, name):
        """Summed over labels and brokers."""
        total = 0.0
        for admin in self.admins():
            with urllib.request.urlopen(admin + '/metrics', timeout=60) as page:
                total += sum(float(line.split()[-1]) for line in page.read().decode().splitlines() if line.startswith(name))
        return total

    def clean(self):
        self.stop()
        shutil.rmtree(self.data, ignore_errors=True)


class Apache(Target):
    name = 'apache'

    def __init__(self):
        super().__init__()
        kafka.jars()
        # The scenarios' records have old timestamps, so a run of retention would delete them in the middle of a test.
        self.kafka = kafka.ApacheKafka(self.port, self.data, **{'log.initial.task.delay.ms': 86_400_000})

    def start(self): self.kafka.start()
    def kill(self): self.kafka.kill()
    def stop(self): self.kafka.stop()


class Edgelog(Target):
    name = 'edgelog'

    def __init__(self, bin_dir):
        super().__init__()
        self.program = os.path.join(bin_dir, 'edgelog-broker')
        if not os.path.exists(self.program): raise kafka.Unavailable(self.program + ' is not built')
        self.config = os.path.join(self.data, 'broker.toml')
        with open(self.config, 'w') as f:
            f.write(f'data = "{self.data}/log"\nlisten = "{self.bootstrap}"\nadvertised = "{self.bootstrap}"\n'
                    f'admin = "127.0.0.1:{self.port + 1}"\nauto_create_topics = true\n')

    def start(self):
        self.log = open(os.path.join(self.data, 'broker.log'), 'ab')
        self.process = subprocess.Popen([self.program, '--config', self.config], stdout=self.log, stderr=self.log)
        give_up = time.monotonic() + 60
        while not kafka.answers(self.port):
            if self.process.poll() is not None or time.monotonic() > give_up:
                raise RuntimeError('edgelog-broker did not start: ' + self.tail())
            time.sleep(0.02)

    def tail(self): return open(os.path.join(self.data, 'broker.log'), errors='replace').read()[-1500:]

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        if getattr(self, 'process', None) and self.process.poll() is None:
            self.process.terminate()
            try: self.process.wait(30)
            except subprocess.TimeoutExpired: self.kill()


class Cluster(Target):
    """Three brokers of ours; one after the other is killed with -9 and started again between begin_kills() and
    end_kills()."""
    name = 'edgelog'
    nodes = 3

    def __init__(self, bin_dir):
        super().__init__()
        if not os.path.exists(os.path.join(bin_dir, 'edgelog-broker')): raise kafka.Unavailable('edgelog-broker is not built')
        data = Path(self.data)
        for port in range(self.port, self.port + 45, 3):
            self.brokers = Brokers(Path(bin_dir).absolute(), data, data / 'logs', port)
            try: self.brokers.check_ports()
            except Trouble: continue
            break
        self.bootstrap, self.kills, self.killer = self.brokers.bootstrap, 0, None

    def start(self): self.brokers.start()

    def kill(self):
        for process in self.brokers.processes: process.kill()

    def admins(self): return self.brokers.admins()

    def crash(self, index):
        self.brokers.processes[index].kill()
        self.brokers.processes[index].start()
        self.brokers.await_ready(index)

    def begin_kills(self):
        self.enough, self.all_alive, self.over = threading.Event(), threading.Event(), threading.Event()
        self.killer = threading.Thread(target=self.kill_in_turn, daemon=True)
        self.killer.start()

    def kill_in_turn(self):
        try:
            while not self.enough.wait(2):
                index = self.kills % 3
                self.brokers.processes[index].kill()
                self.kills += 1
                time.sleep(1)
                self.brokers.processes[index].start()
                self.brokers.await_ready(index)
        finally:
            self.all_alive.set()
        self.over.wait()  # what this thread started ends with it

    def end_kills(self):
        if self.killer:
            self.enough.set()
            self.all_alive.wait()

    def tail(self): return ''.join(process.tail(20) for process in self.brokers.processes)

    def stop(self):
        self.end_kills()
        self.brokers.stop()
        if self.killer: self.over.set()
