"""paho_device.py PORT VERSION QOS ID: what ../paho_device.cc does, with Paho's Python client."""
import sys
import threading

from paho.mqtt import client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties


def main():
    port, version, qos = map(int, sys.argv[1:4])
    name, delivered, interrupted = sys.argv[4], threading.Semaphore(0), threading.Event()
    client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, name, None if version == 5 else False, protocol=version)
    client.username_pw_set('door', 'secret')
    client.on_publish = lambda *_: delivered.release()
    client.on_disconnect = lambda *_: interrupted.set()
    client.reconnect_delay_set(0.1, 0.1)
    lasting = Properties(PacketTypes.CONNECT)
    lasting.SessionExpiryInterval = 3600
    client.connect('127.0.0.1', port, **({'clean_start': False, 'properties': lasting} if version == 5 else {}))
    client.loop_start()
    pending = []

    def finish():
        while pending:
            delivered.acquire()
            pending.pop()

    for line in sys.stdin:
        if interrupted.is_set():  # While Paho connects again, a new message would overtake those that it has to resend.
            finish()
            interrupted.clear()
        pending.append(client.publish(f'events/doors/{name}', line.strip(), qos))
    finish()
    client.disconnect()
    client.loop_stop()


if __name__ == '__main__':
    main()
