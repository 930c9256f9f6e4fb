"""The steps of ./run release, with fakes of what builds and tries; and its apt repository, as the real apt reads it."""

import os
import shutil
import subprocess

from procs import write_text

from tests.support import harness

KEY = 'edgelog test key'
FAKE_RUN = r"""[ "$1" = package ] || exit 0
if [ "$2" = --portable ]; then
  mkdir -p build/portable && touch build/portable/edgelog-agent-1.0-linux-{amd64,arm64,armhf}.tar.gz && echo build/portable
  exit
fi
arch=${5:-amd64} && mkdir -p build/deb/DEBIAN build/packages/$3-$arch/image && echo "$3 $arch" >>build/calls
printf 'Package: edgelog-agent\nVersion: 1.0+deb%s\nArchitecture: %s\nMaintainer: edgelog\nDescription: a test\n' \
  $3 $arch >build/deb/DEBIAN/control
dpkg-deb --build build/deb build/packages/$3-$arch >&2 && echo build/packages/$3-$arch"""
FAKE_PYTHON = """case "$*" in *containers_test*) cat build/trial; grep -q ' 0 failed' build/trial ;; esac"""


class Image(harness.TestCase):
    def test_built_programs_go_into_the_last_stage_with_all_that_it_copies(self):
        write_text(self.folder / 'fakes/docker', '#!/bin/bash\ncp -r "${@: -1}" context\n').chmod(0o755)
        (self.folder / 'bin').mkdir()
        shutil.copy('/bin/true', self.folder / 'bin')
        write_text(self.folder / 'lib/edgelog/libstdc++.so.6', '')
        for words in (['collect', 'bin', 'programs'], ['build', 'programs']):
            subprocess.run(
                [harness.ROOT / 'tools/image.sh', *words],
                cwd=self.folder,
                check=True,
                env={**os.environ, 'PATH': f'{self.folder}/fakes:{os.environ["PATH"]}'},
            )
        context = self.folder / 'context'
        lines = (context / 'Dockerfile').read_text().splitlines()
        self.assertEqual(
            [line for line in lines if line.startswith(('ARG', 'FROM'))],
            [
                'ARG DEBIAN=bookworm-slim',
                'ARG MICROMAMBA=mambaorg/micromamba:2',
                'FROM scratch AS build',
                'FROM debian:${DEBIAN}',
            ],
        )
        copied = [line.split()[-2].removeprefix('/src/build/') for line in lines if line.startswith('COPY')]
        self.assertEqual([name for name in [*copied, 'package/bin/true'] if not (context / name).exists()], [])
        self.assertIn('libc6', (context / 'package/packages.txt').read_text().split())


class Release(harness.TestCase):
    def setUp(self):
        super().setUp()
        if not (shutil.which('gpg') and shutil.which('apt-ftparchive')):
            harness.skip('install gpg and apt-utils')
        self.tree, self.out = self.folder / 'tree', self.folder / 'tree/build/releases/1.0'
        (self.folder / 'keys').mkdir(mode=0o700)
        self.environment = {
            **os.environ,
            'GNUPGHOME': str(self.folder / 'keys'),
            'EDGELOG_SIGNING_KEY': KEY,
            'PATH': f'{self.folder}/bin:{os.environ["PATH"]}',
        }
        for name, body in {
            'tree/run': FAKE_RUN,
            'bin/python': FAKE_PYTHON,
            'bin/docker': 'echo image',
            'bin/ss': '',
            'bin/id': 'echo 0',
            'bin/uname': 'echo x86_64',
            'tree/tools/image.sh': '[[ -d $2 && $2 = */debian12/image ]]',
        }.items():
            write_text(self.folder / name, f'#!/bin/bash\n{body}\n').chmod(0o755)
        for name in ('release.sh', 'apt_repository.sh'):
            text = (harness.ROOT / 'tools' / name).read_text().replace('./run python', f'{self.folder}/bin/python')
            write_text(self.tree / 'tools' / name, text).chmod(0o755)
        write_text(self.tree / 'CMakeLists.txt', 'project(edgelog VERSION 1.0)\n')
        write_text(self.tree / '.gitignore', 'build\n')
        self.trial('3 passed, 0 failed, 0 skipped')
        self.command('git', 'init', '-q')
        self.commit()
        self.addCleanup(self.command, 'gpgconf', '--kill', 'gpg-agent')
        self.command('gpg', '--batch', '--passphrase', '', '--quick-generate-key', KEY, 'ed25519', 'sign')

    def command(self, *words, code=0, folder=None):
        done = subprocess.run(words, cwd=folder or self.tree, env=self.environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def commit(self):
        self.command('git', 'add', '.')
        self.command('git', '-c', 'user.name=test', '-c', 'user.email=test@example.org', 'commit', '-q', '--allow-empty', '-mx')

    def trial(self, result):
        write_text(self.tree / 'build/trial', result + '\n')

    def builds(self):
        return len((self.tree / 'build/calls').read_text().splitlines())

    def apt(self, *words, suite='trixie', architecture='arm64', code=0):
        root = self.folder / f'apt-{suite}-{architecture}'
        write_text(
            root / 'etc/apt/sources.list', f'deb [signed-by={self.out}/apt/edgelog.asc] copy:{self.out}/apt {suite} main\n'
        )
        write_text(root / 'status', '')
        (root / 'var/lib/apt/lists/partial').mkdir(parents=True, exist_ok=True)
        (root / 'var/cache/apt').mkdir(parents=True, exist_ok=True)
        settings = {
            'Dir': root,
            'Dir::State::status': root / 'status',
            'APT::Sandbox::User': 'root',
            'APT::Architecture': architecture,
            'APT::Architectures': architecture,
        }
        self.environment['APT_CONFIG'] = str(write_text(root / 'apt.conf', ''.join(f'{k} "{v}";\n' for k, v in settings.items())))
        self.command('apt-get', *words, code=code, folder=root)
        return [path.name for path in root.glob('*.deb')]

    def test_a_second_call_continues_and_only_tried_files_get_the_name(self):
        for result in ('2 passed, 1 failed, 0 skipped', '2 passed, 0 failed, 1 skipped'):
            self.trial(result)
            self.command('tools/release.sh', code=1)
            self.assertFalse(self.out.exists())
        self.trial('3 passed, 0 failed, 0 skipped')
        self.assertEqual(self.command('tools/release.sh').stdout, 'build/releases/1.0\n')
        self.assertEqual(self.builds(), 4)
        self.assertEqual(self.command('sha256sum', '--check', 'SHA256SUMS', folder=self.out).stdout.count(': OK'), 9)
        self.command('gpg', '--verify', 'SHA256SUMS.asc', folder=self.out)

    def test_a_step_runs_alone_and_what_it_builds_must_be_tried_again(self):
        self.assertIn('needs the step image first', self.command('tools/release.sh', 'try-image', code=2).stderr)
        self.command('tools/release.sh')
        again = self.command('tools/release.sh', 'packages-13')
        self.assertEqual(again.stdout, '')
        self.assertIn('still to do: try-packages-13;', again.stderr)

    def test_the_archives_are_tried_with_the_packages_of_the_release(self):
        self.assertIn('needs the step packages-12', self.command('tools/release.sh', 'archives', 'try-archives', code=2).stderr)
        self.command('tools/release.sh', 'packages-12', 'try-archives')

    def test_a_key_that_cannot_sign_is_refused_before_anything_is_built(self):
        self.command('gpg', '--batch', '--passphrase', '', '--quick-generate-key', 'only certifies', 'ed25519', 'cert')
        self.environment['EDGELOG_SIGNING_KEY'] = 'only certifies'
        self.assertIn('that can sign', self.command('tools/release.sh', code=3).stderr)
        self.assertFalse((self.tree / 'build/calls').exists())

    def test_another_commit_begins_again(self):
        self.command('tools/release.sh', 'packages-12')
        self.commit()
        self.command('tools/release.sh')
        self.assertEqual(self.builds(), 6)

    def test_apt_takes_each_package_and_refuses_a_changed_list(self):
        self.command('tools/release.sh')
        for suite, number, architecture in (('bookworm', 12, 'amd64'), ('trixie', 13, 'arm64')):
            self.apt('update', '--error-on=any', suite=suite, architecture=architecture)
            self.assertEqual(
                self.apt('download', 'edgelog-agent', suite=suite, architecture=architecture),
                [f'edgelog-agent_1.0+deb{number}_{architecture}.deb'],
            )
        signed = self.out / 'apt/dists/trixie/InRelease'
        signed.write_text(signed.read_text().replace('Origin: edgelog', 'Origin: forged'))
        self.apt('update', '--error-on=any', architecture='amd64', code=100)
