"""Saves a file of points with a byte-order mark, if the new version would otherwise read other names from it.

install.sh runs this with the version that is still installed, which guessed the encoding up to 0.9. Names are keys.
"""

import re
import shutil
import sys
from pathlib import Path

from edgelog_bacnet.points import BadFile, decoded


def keep_keys(file: Path, flags: str) -> None:
    data = file.read_bytes()
    named = re.search(r'--charset[ =]([\w.-]+)', flags)
    charset = named[1] if named else ''
    text = decoded(data, charset).removeprefix('\ufeff')
    if data.startswith((b'\xef\xbb\xbf', b'\xff\xfe', b'\xfe\xff')):
        return
    if data.decode(charset or 'utf-8', errors='surrogateescape') != text:
        shutil.copy2(file, f'{file}.before-upgrade')
        file.write_bytes(text.encode('utf-8-sig'))
        print(f'{file} is now saved as UTF-8, with the same names; {file}.before-upgrade has its former bytes.')


if __name__ == '__main__':
    try:
        keep_keys(Path(sys.argv[1]), sys.argv[2])
    except BadFile as mistake:
        print(f'{sys.argv[1]}: {mistake}', file=sys.stderr)
