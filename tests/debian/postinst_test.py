"""The steps of the packages' postinst that need no installation."""

import re
import subprocess

from tests.support import harness


class Upgrade(harness.TestCase):
    def test_settings_in_utf16_get_their_mark_once_and_other_files_stay(self):
        script = re.search(r'^add_missing_marks\(\).*?^}$', (harness.ROOT / 'debian/postinst.in').read_text(), re.M | re.S)[0]
        text = 'site = "Büro"\nid = "a"'
        wide = {name: text.encode(name) for name in ('utf-16-le', 'utf-16-be')}
        others = {'plain': text.encode(), 'marked': text.encode('utf-16'), 'zeros': bytes(8), 'empty': b''}
        folder = self.folder / 'etc'
        folder.mkdir()
        for name, content in (wide | others).items():
            (folder / name).write_bytes(content)
            (folder / name).chmod(0o640)
        for _ in range(2):
            subprocess.run(['sh', '-ec', script + '\nadd_missing_marks "$1"', 'sh', folder], check=True)
        self.assertEqual({name: (folder / name).read_text('utf-16') for name in wide}, dict.fromkeys(wide, text))
        self.assertEqual({name: (folder / name).read_bytes() for name in others}, others)
        self.assertEqual({file.stat().st_mode & 0o777 for file in folder.iterdir()}, {0o640})
