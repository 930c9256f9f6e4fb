"""What the archive takes from Debian's packages: loader, libraries, character sets, time zones, CAs, and their licences."""

import re
import subprocess
import sys
from pathlib import Path

TRIPLETS = {'amd64': 'x86_64-linux-gnu', 'arm64': 'aarch64-linux-gnu', 'armhf': 'arm-linux-gnueabihf'}
LOADED_LATE = ('libargon2.so.1',)  # by common/sasl/password_file.cc
# A name look-up loads the machine's modules that /etc/nsswitch.conf names. They may need these parts of glibc, and the
# machine's own parts crash with another version of it.
GLIBC_PARTS = ('libdl.so.2', 'libpthread.so.0', 'libresolv.so.2', 'librt.so.1')
# The modules of iconv for what devices send and Windows saves. All of them would take another 6 MB.
CHARSETS = re.compile(
    r'UTF-16|ISO8859-\d+|CP125\d|KOI8-[RU]|IBM(437|850|852|866|874)|MACINTOSH|TIS-620'
    r'|GBK|GB18030|EUC-CN|BIG5|SJIS|CP932|EUC-JP|EUC-KR|UHC'
)
ZONES, AUTHORITIES = Path('/usr/share/zoneinfo'), Path('/usr/share/ca-certificates/mozilla')
COMPILED_IN = ('libcli11-dev', 'nlohmann-json3-dev')  # debian/copyright names these, and Boost.
NOTICE = """\
This archive has unchanged files of the Debian packages below. Each has its notice in this folder, and the licences that
those notices name are in common/. Each source package is at https://snapshot.debian.org/package/SOURCE/VERSION/.
You may replace any library in lib/ with your own build of it. Before you run install, renew its line in SHA256SUMS.

PACKAGE SOURCE VERSION
"""


def read_output(*command: str | Path) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, env={'PATH': '/usr/bin:/bin'}).stdout


def linked_names(*programs: Path) -> set[str]:
    return set(re.findall(r'\(NEEDED\).*\[(.+)\]', read_output('readelf', '--dynamic', *programs)))


def runtime_folders(program: Path) -> list[Path]:
    """Where a program of GCC 16 finds its C++ runtime. A cross-compiled one uses Debian's."""
    paths = re.findall(r'\(RPATH\).*\[(.+)\]', read_output('readelf', '--dynamic', program))
    return [Path(folder.replace('$ORIGIN', str(program.parent))) for path in paths for folder in path.split(':')]


def with_dependencies(names: set[str], *folders: Path) -> set[Path]:
    """Finds these libraries and all that they need. Unlike ldd, it works for any processor."""
    found: dict[str, Path] = {}
    while missing := names - found.keys():
        for name in missing:
            places = [folder / name for folder in folders if (folder / name).exists()]
            if not places:
                sys.exit(f'{name} is not in {folders[-2]}; install its package, as ./run package --portable does')
            found[name] = places[0]
        names = linked_names(*(found[name] for name in missing))
    return set(found.values())


def charset_list(gconv: Path) -> tuple[str, set[str]]:
    """Returns a file gconv-modules with the chosen sets and their other names, and the modules that it names."""
    files = [gconv / 'gconv-modules', *sorted(gconv.glob('gconv-modules.d/*.conf'))]
    rows = [line.split() for file in files for line in file.read_text().splitlines()]
    modules = [row for row in rows if row[:1] == ['module'] and row[2] == 'INTERNAL' and CHARSETS.fullmatch(row[3])]
    names = {row[1] for row in modules}
    aliases = [row for row in rows if row[:1] == ['alias'] and row[2] in names]
    return ''.join(' '.join(row) + '\n' for row in aliases + modules), {f'{row[3]}.so' for row in modules}


def time_zones() -> dict[str, bytes]:
    """`localtime` would be this machine's zone, and `posix` and `right` repeat the others."""
    named = {path.relative_to(ZONES): path for path in ZONES.rglob('*') if path.is_file()}
    zones = {name: path.read_bytes() for name, path in named.items() if name.parts[0] not in ('localtime', 'posix', 'right')}
    return {f'share/zoneinfo/{name}': data for name, data in zones.items() if data.startswith(b'TZif')}


def packages_of(libraries: set[Path], triplet: str) -> set[str]:
    # On Debian 12, dpkg knows some of them under /lib.
    patterns = {f'*/{triplet}/{path.name}' for path in libraries if path.parent.name == triplet}
    return {line.partition(': ')[0] for line in read_output('dpkg-query', '--search', *patterns).splitlines()}


def licences(packages: set[str]) -> dict[str, bytes]:
    listed = read_output('dpkg-query', '--show', '--showformat=${Package} ${source:Package} ${source:Version}\n', *packages)
    rows = sorted(set(listed.splitlines()))
    notices = {source: Path('/usr/share/doc', package, 'copyright').read_bytes() for package, source, _ in map(str.split, rows)}
    text = b''.join(notices.values())
    common = {
        f'common/{path.name}': path.read_bytes()
        for path in Path('/usr/share/common-licenses').iterdir()
        if f'common-licenses/{path.name}'.encode() in text
    }
    own = (Path(__file__).resolve().parents[2] / 'debian/copyright').read_bytes()
    files = {**notices, **common, 'edgelog': own, 'README': (NOTICE + '\n'.join(rows) + '\n').encode()}
    return {f'share/licences/{name}': data for name, data in files.items()}


def name_in_archive(library: Path) -> str:
    if library.name.startswith('ld-linux'):  # The process gets the name of the file that was executed, and that is the loader.
        return 'lib/edgelog-agent'
    return f'lib/gconv/{library.name}' if library.parent.name == 'gconv' else f'lib/{library.name}'


def needed_by(program: Path, processor: str) -> dict[str, bytes]:
    """Returns the files by their names in the archive."""
    folder = Path('/usr/lib', TRIPLETS[processor])
    charsets, modules = charset_list(folder / 'gconv')
    names = linked_names(program) | modules | {*LOADED_LATE, *GLIBC_PARTS}
    libraries = with_dependencies(names, *runtime_folders(program), folder, folder / 'gconv')
    files = {name_in_archive(path): path.read_bytes() for path in libraries}
    files['lib/gconv/gconv-modules'] = charsets.encode()
    # These are Mozilla's, without any that this machine's administrator has added.
    files['share/ca-certificates.crt'] = b''.join(path.read_bytes().strip() + b'\n' for path in sorted(AUTHORITIES.glob('*.crt')))
    packages = packages_of(libraries, folder.name) | {'tzdata', 'ca-certificates', *COMPILED_IN}
    return {**files, **time_zones(), **licences(packages)}
