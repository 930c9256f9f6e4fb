"""The places and the texts of the configuration files that setup creates. Nothing here touches the machine."""

import json
from dataclasses import dataclass, field
from pathlib import Path

from logins import toml

ETC = Path('/etc/edgelog')
KAFKA_CA = ETC / 'kafka-ca.pem'
CONSOLE_CA = ETC / 'console-ca.pem'
ADMIN_PASSWORD = ETC / 'broker/admin.password'
CLUSTER_SECRET = ETC / 'broker/cluster.secret'
KAFKA_PORT, CLUSTER_PORT = 9093, 9094
ADMINS = {
    'broker': '127.0.0.1:9292',
    'gateway': '127.0.0.1:9392',
    'console': '127.0.0.1:8090',
    'watch': '127.0.0.1:8091',
    'enrol': '127.0.0.1:9443',
}
TOPIC_SETTINGS = 'retention', 'partitions', 'replication', 'topics', 'tiered'  # of gateways: any of them may create a topic
NOTE = '# What differs from the defaults; `{} --print-config` shows all settings. `edgelog setup` keeps your changes.\n'


def endpoint(host: str, port: int) -> str:
    return f'[{host}]:{port}' if ':' in host else f'{host}:{port}'


@dataclass
class Place:
    """A server's place in its installation."""

    host: str
    node: int = 1
    cluster: list[str] = field(default_factory=list)  # as in broker.toml: NODE=HOST:PORT

    def nodes(self) -> dict[str, int]:
        """The number of each server, by its host."""
        members = (member.split('=', 1) for member in self.cluster)
        return {address.rpartition(':')[0].strip('[]'): int(node) for node, address in members} or {self.host: self.node}

    def brokers(self) -> list[str]:
        return [endpoint(host, KAFKA_PORT) for host in self.nodes()]

    def grown(self, hosts: list[str]) -> 'Place':
        members = enumerate([self.host, *hosts], self.node)
        return Place(self.host, self.node, [f'{node}={endpoint(host, CLUSTER_PORT)}' for node, host in members])


def brokers_line(place: Place) -> str:
    return f'brokers = {toml(place.brokers())}\n'


def cluster_lines(place: Place) -> str:
    return f'cluster = {toml(place.cluster)}\ncluster_secret = {toml(CLUSTER_SECRET)}\n' if place.cluster else ''


def listener_lines(place: Place, every_address: str) -> str:
    return f"""\
listeners = ["public=sasl_ssl://{endpoint(every_address, KAFKA_PORT)}"]
advertised_listeners = ["public={endpoint(place.host, KAFKA_PORT)}"]
superuser_password_file = "{ADMIN_PASSWORD}"

[tls]
certificate_file = "{ETC}/broker/server.pem"
key_file = "{ETC}/broker/server.key"
"""


def broker(place: Place, every_address: str) -> str:
    return (
        NOTE.format('edgelog-broker')
        + cluster_lines(place)
        + f"""\
node = {place.node}
data = "/var/lib/edgelog-broker"
admin = "{ADMINS['broker']}"
"""
        + listener_lines(place, every_address)
    )


def gateway(place: Place, topic_settings: dict[str, object] | None = None) -> str:
    rows = {'retention': '7d', **(topic_settings or {})}
    return (
        NOTE.format('edgelog-gateway')
        + brokers_line(place)
        + f"""\
kafka_config = "{ETC}/gateway/kafka.toml"
password_file = "{ETC}/gateway/mqtt.password"

# For the topics that the gateway creates. Keep these alike on all servers. Retention may be "unlimited".
"""
        + ''.join(f'{key} = {json.dumps(value)}\n' for key, value in rows.items())
    )


def console(brokers: list[str], kafka_config: Path | None) -> str:
    login = f'kafka_config = {toml(kafka_config)}\n' if kafka_config else ''
    return (
        NOTE.format('edgelog console')
        + f"""\
brokers = {toml(brokers)}
{login}token_file = "{ETC}/console/state.token"
events_token_file = "{ETC}/console/events.token"
"""
    )


def watch(brokers: list[str], kafka_config: Path | None) -> str:
    login = f'kafka_config = {toml(kafka_config)}\n' if kafka_config else ''
    return (
        NOTE.format('edgelog watch')
        + f"""\
brokers = {toml(brokers)}
{login}
# Where alerts go; keep this alike on all servers. After a change: edgelog alert test && systemctl restart edgelog-watch
# [[notify]]
# url = "smtps://mail.example.org"
# to = ["ops@example.org"]
# password_file = "{ETC}/watch/smtp.password"
"""
    )


def worker(name: str, place: Place, kafka_table: str) -> str:
    """For connect and streams."""
    return f'{NOTE.format(f"edgelog-{name}")}{brokers_line(place)}\n{kafka_table}'


def client(place: Place, kafka_table: str) -> str:
    return f'# The login of the `edgelog` command, for root and the group edgelog-admin.\n{brokers_line(place)}\n{kafka_table}'
