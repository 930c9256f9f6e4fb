"""The certificate with which the console can serve other machines. A timer renews it, since phones accept only short ones."""

import certificates
import runit
import server
from machine import run

RENEW_FLAG = '--renew-console-certificate'  # the whole command line of the timer's service
TIMER = 'edgelog-certificate.timer'


def renew() -> bool:
    """Also makes the first. False: this server has no CA of setup's."""
    if not all((server.CA / name).exists() for name in ('ca.key', 'server.pem')):
        return False
    certificates.make_console(server.CA)
    server.hand_out_certificate('console', 'console')
    return True


def start() -> None:
    if renew() and not runit.FOLDER.exists():  # The container's entry point has no timers, and calls the command itself.
        run('systemctl', 'enable', '--now', TIMER)
