"""What `edgelog plan` says of the bundle of a real site that leaves the folder."""

import shutil

import pytest
from procs import write_text

from tests.cli.managed_world import ManagedWorld

pytestmark = pytest.mark.full


class Bundles(ManagedWorld):
    def run_on_folder(self, command, code, *flags):
        places = self.folder / 'pipeline', '--root', self.folder, '--dir', self.server.home
        done = self.call('edgelog', command, *places, '--brokers', self.log.brokers, *flags, seconds=300)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout

    def test_the_bundle_of_a_dropped_site_is_listed_until_the_site_is_forgotten(self):
        shop = self.site('shop').start()
        fleet = self.folder / 'pipeline/fleet'
        write_text(self.folder / 'pipeline/topics.toml', '[doors]\n')
        write_text(fleet / 'shops/bundle.toml', '[stream.doors]\npriority = 7\n')
        write_text(fleet / 'sites.csv', 'agent,bundle,name\nhome,,Home\nshop,shops,Shop\n')
        self.run_on_folder('apply', 0, '--trial', '1s', '--allow-idle')
        self.run_on_folder('plan', 0)

        write_text(fleet / 'sites.csv', 'agent,bundle,name\nhome,,Home\n')
        self.assertIn('- labels of shop', self.run_on_folder('apply', 0, '--yes'))
        self.assertRegex(self.run_on_folder('plan', 3), r'\A= the last bundle stays at shop.*\n\Z')
        shutil.rmtree(fleet)
        self.assertIn('- labels of home', self.run_on_folder('apply', 0, '--yes'))
        self.assertRegex(self.run_on_folder('plan', 3), r'\A= the last bundle stays at shop.*\n\Z')

        shop.process.stop()
        self.until(lambda: self.edgelog('agent', 'forget', 'shop', '--yes').returncode == 0, 'the site is forgotten')
        self.run_on_folder('plan', 0)
