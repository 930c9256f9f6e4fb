"""A small certificate authority for the MQTT server between agents and gateways, made with the openssl command.

In a folder: ca.pem signs everything and goes to every site; ca.key stays where it is. server.pem and server.key are
Mosquitto's. NAME.pem and NAME.key are one client's: Mosquitto takes NAME as its user name. crl.pem lists what is
revoked, and revoked.txt is openssl's database of that.
"""

import ipaddress
import os
import re
import secrets
import subprocess
from pathlib import Path

CA_DAYS, DAYS = 7300, 3650  # a private CA: nobody but us asks for short ones, and an expired one locks all sites out
CONSOLE_DAYS = 397  # Apple refuses more than 825 days even of a private CA, and public CAs keep to this.
RENEW_SECONDS = 180 * 86400  # what expires sooner is made again


def _openssl(*words: str | Path) -> str:
    done = subprocess.run(['openssl', *map(str, words)], capture_output=True, text=True, check=False)
    if done.returncode:
        raise OSError(f'openssl {words[0]}: {done.stderr.strip() or done.stdout.strip()}')
    return done.stdout


def _is_good(certificate: Path) -> bool:
    """Whether it is there and does not expire soon."""
    if not certificate.exists():
        return False
    check = ['openssl', 'x509', '-in', str(certificate), '-noout', '-checkend', str(RENEW_SECONDS)]
    return subprocess.run(check, capture_output=True, check=False).returncode == 0


def _store(path: Path, text: str, mode: int = 0o666) -> None:
    """A power cut leaves the old file or the new one. A file that exists keeps its mode, and for root also its owner."""
    path = path.resolve()
    new = path.with_name(f'.{path.name}.new')
    new.unlink(missing_ok=True)
    with open(os.open(new, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), 'w') as file:
        if path.exists():
            os.fchmod(file.fileno(), path.stat().st_mode & 0o777)
        if path.exists() and os.geteuid() == 0:
            os.fchown(file.fileno(), path.stat().st_uid, path.stat().st_gid)
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    new.rename(path)
    folder = os.open(path.parent, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def _new_key(path: Path) -> None:
    _store(path, _openssl('genpkey', '-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256'), 0o600)


def require_ca_key(folder: Path) -> None:
    """Refuses the folder of a server that shares another server's CA: a second CA there would lock all sites out."""
    if (folder / 'ca.pem').exists() and not (folder / 'ca.key').exists():
        raise ValueError(
            f'{folder} has ca.pem but no ca.key: run this on the server that has the CA, with --export, and '
            'unpack the result here. To start a new CA instead, use an empty folder'
        )


def make_ca(folder: Path) -> Path:
    """The CA's certificate; made once. When it is made again, every other certificate has to be."""
    certificate, key = folder / 'ca.pem', folder / 'ca.key'
    if not certificate.exists() or not key.exists():
        _new_key(key)
        _store(
            certificate,
            _openssl(
                'req',
                '-x509',
                '-new',
                '-key',
                key,
                '-days',
                str(CA_DAYS),
                '-subj',
                '/CN=edgelog CA',
                '-addext',
                'keyUsage=critical,keyCertSign,cRLSign',
            ),
        )
    return certificate


REVOKING = """\
[ca]
default_ca = edgelog
[edgelog]
database = {folder}/revoked.txt
certificate = {folder}/ca.pem
private_key = {folder}/ca.key
default_md = sha256
unique_subject = no
default_crl_days = {days}
"""


def revoke(folder: Path, certificates: list[Path]) -> Path:
    """Rewrites crl.pem, with these certificates too."""
    database, crl, config = folder / 'revoked.txt', folder / 'crl.pem', folder / 'revoke.cnf'
    if crl.exists() and not certificates:
        return crl
    database.touch(0o600)
    config.write_text(REVOKING.format(folder=folder, days=CA_DAYS))
    try:
        for certificate in certificates:
            _openssl('ca', '-config', config, '-revoke', certificate)
        _openssl('ca', '-config', config, '-gencrl', '-out', crl)
    finally:
        config.unlink()
    return crl


def alternative_name(name: str) -> str:
    """A host's name or address as a certificate has it."""
    try:
        return f'IP:{ipaddress.ip_address(name.strip("[]"))}'
    except ValueError:
        if not re.fullmatch(r'(\*\.)?[A-Za-z0-9_]([A-Za-z0-9_.-]{0,251}[A-Za-z0-9_])?', name):
            raise ValueError(f'"{name}": expected a host name or an IP address') from None
        return f'DNS:{name}'


def _issue(folder: Path, file: str, common_name: str, *, usage: str, names: list[str], days: int) -> None:
    extensions = f'extendedKeyUsage={usage}\n' + (f'subjectAltName={",".join(names)}\n' if names else '')
    certificate = folder / f'{file}.pem'
    # With the same serial number, revoking the new certificate also revokes the old one.
    serial = (
        _openssl('x509', '-in', certificate, '-noout', '-serial').strip().removeprefix('serial=') if certificate.exists() else ''
    )
    _store(certificate, _signed(folder, file, common_name, extensions, days=days, serial=serial))


def _signed(
    folder: Path, file: str, common_name: str, extensions: str, *, days: int, issuer: str = 'ca', serial: str = ''
) -> str:
    """A certificate for FILE.key. With itself as the issuer, it is a CA's own."""
    key, request, settings = (folder / f'{file}.{end}' for end in ('key', 'csr', 'ext'))
    if not key.exists():
        _new_key(key)
    settings.write_text(extensions)
    signer: list[str | Path] = ['-signkey', key]
    if issuer != file:
        signer = ['-CA', folder / f'{issuer}.pem', '-CAkey', folder / f'{issuer}.key']
    signer += ['-set_serial', f'0x{serial or secrets.token_hex(16)}']
    try:
        _openssl('req', '-new', '-key', key, '-subj', f'/CN={common_name}', '-out', request)
        return _openssl('x509', '-req', '-in', request, *signer, '-days', str(days), '-extfile', settings)
    finally:
        request.unlink(missing_ok=True)
        settings.unlink(missing_ok=True)


def _names_in(certificate: Path) -> list[str]:
    text = _openssl('x509', '-in', certificate, '-noout', '-ext', 'subjectAltName')
    return [alternative_name(name) for name in re.findall(r'(?:DNS|IP Address):([^,\s]+)', text)]


def replace_server(folder: Path) -> None:
    """Gives the server a new key, and a certificate of the folder's present CA for the names that it had."""
    names = _names_in(folder / 'server.pem')
    _new_key(folder / 'server.key')
    _issue(folder, 'server', names[0].partition(':')[2], usage='serverAuth', names=names, days=DAYS)


def make_server(folder: Path, hosts: list[str], days: int = DAYS) -> Path:
    """The server's certificate for these hosts and those it had; the names under which clients reach it."""
    certificate = folder / 'server.pem'
    names = [alternative_name(host) for host in hosts]
    had = _names_in(certificate) if certificate.exists() else []
    if set(names) <= set(had) and _is_good(certificate):
        return certificate
    _issue(folder, 'server', hosts[0], usage='serverAuth', names=list(dict.fromkeys([*names, *had])), days=days)
    return certificate


def _constraints(names: list[str]) -> str:
    """A kind of name that has no permitted entry would be unlimited."""
    rules = []
    for kind, _, name in (name.partition(':') for name in names):
        mask = f'/{ipaddress.ip_network(name).netmask}' if kind == 'IP' else ''
        rules.append(f'permitted;{kind}:{name.removeprefix("*.")}{mask}')
    if not any(name.startswith('DNS:') for name in names):
        rules.append('permitted;DNS:invalid')
    if not any(name.startswith('IP:') for name in names):
        rules += ['excluded;IP:0.0.0.0/0.0.0.0', 'excluded;IP:::/::']
    return ','.join(rules)


def _signed_console_ca(folder: Path, names: list[str], issuer: str) -> str:
    extensions = (
        'basicConstraints=critical,CA:TRUE,pathlen:0\nkeyUsage=critical,keyCertSign\nextendedKeyUsage=serverAuth\n'
        f'subjectKeyIdentifier=hash\nsubjectAltName={",".join(names)}\nnameConstraints=critical,{_constraints(names)}\n'
    )
    title = f'edgelog console CA for {names[0].partition(":")[2]}'[:64]
    return _signed(folder, 'console-ca', title, extensions, days=CA_DAYS, issuer=issuer)


def _public_first(names: list[str]) -> list[str]:
    return sorted(names, key=lambda name: name in ('DNS:localhost', 'IP:127.0.0.1', 'IP:::1'))


def discard_console_ca(folder: Path) -> None:
    """The next make_console() makes another, with new keys."""
    (folder / 'console-ca.pem').unlink(missing_ok=True)


def names_beyond_console_ca(folder: Path) -> list[str]:
    """The names that the server has got since that CA was made."""
    authority, names = folder / 'console-ca.pem', _names_in(folder / 'server.pem')
    vouched = _names_in(authority) if authority.exists() else names
    return [name.partition(':')[2] for name in names if name not in vouched]


def make_console(folder: Path) -> Path:
    """A certificate for browsers. Its CA, console-ca.pem, can vouch only for the names that the server had at first.

    The file also has that CA as certified by ca.pem, so a browser may trust either of them.
    """
    certificate, authority = folder / 'console.pem', folder / 'console-ca.pem'
    if not authority.exists() or not (folder / 'console-ca.key').exists():
        discard_console_ca(folder)
        _new_key(folder / 'console-ca.key')
        _store(authority, _signed_console_ca(folder, _public_first(_names_in(folder / 'server.pem')), 'console-ca'))
    names = _names_in(authority)

    def verifies(trusted: Path, *flags: str) -> bool:
        chain = '-no-CApath', '-CAfile', str(trusted), '-untrusted', str(certificate), str(certificate)
        return subprocess.run(['openssl', 'verify', *flags, *chain], capture_output=True, check=False).returncode == 0

    if not verifies(authority, '-no_check_time') or not verifies(folder / 'ca.pem', '-no_check_time'):
        _new_key(folder / 'console.key')
    # One that was issued while the clock was ahead is not valid yet.
    elif verifies(folder / 'ca.pem') and _is_good(certificate):
        return certificate
    extensions = f'extendedKeyUsage=serverAuth\nsubjectAltName={",".join(names)}\n'
    own = _signed(folder, 'console', 'edgelog console', extensions, days=CONSOLE_DAYS, issuer='console-ca')
    _store(certificate, own + _signed_console_ca(folder, names, 'ca'))
    return certificate


def make_client(folder: Path, name: str, days: int = DAYS) -> Path:
    """A client's certificate, with its user name."""
    certificate = folder / f'{name}.pem'
    if not _is_good(certificate):
        _issue(folder, name, name, usage='clientAuth', names=[], days=days)
    return certificate
