"""The certificate with which the console can serve other machines. A timer renews it, since phones accept only short ones."""

import certificates
import machine
import runit
import server
from machine import run
from texts import CONSOLE_CA, ETC, KAFKA_CA

RENEW_FLAG = '--renew-console-certificate'  # the whole command line of the timer's service
TIMER = 'edgelog-certificate.timer'


def is_in_use() -> bool:
    return bool(machine.read_toml(ETC / 'console.toml').get('certificate_file') == str(ETC / 'console/console.pem'))


def renew() -> bool:
    """Also makes the first. False: this server has no CA of setup's."""
    if not all((server.CA / name).exists() for name in ('ca.key', 'server.pem')):
        return False
    if certificates.names_beyond_console_ca(server.CA) and not is_in_use():  # Nobody trusts that CA yet.
        certificates.discard_console_ca(server.CA)
    certificates.make_console(server.CA)
    authority = (server.CA / 'console-ca.pem').read_text()
    if not CONSOLE_CA.exists() or CONSOLE_CA.read_text() != authority:
        machine.replace(CONSOLE_CA, authority, mode=0o644)
    server.hand_out_certificate('console', 'console')
    return True


def report() -> None:
    if not is_in_use() or not (server.CA / 'console-ca.pem').exists():
        return
    print(f'                Phones trust {CONSOLE_CA}; remove {KAFKA_CA.name} from them, which can vouch for any name.')
    if names := certificates.names_beyond_console_ca(server.CA):
        print(
            f'                That CA cannot vouch for {", ".join(names)}. For a new one, which each phone must get,\n'
            f'                delete {server.CA}/console-ca.pem and run this command again.'
        )


def start() -> None:
    if renew() and not runit.FOLDER.exists():  # The container's entry point has no timers, and calls the command itself.
        run('systemctl', 'enable', '--now', TIMER)
