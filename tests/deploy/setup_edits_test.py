"""Setup edits a file as its owner would: everything else about it stays."""

import os
import pwd

import machine
import pytest
import toml_edits
from machine import SetupError

NOBODY = pwd.getpwnam('nobody')
as_root = pytest.mark.skipif(os.geteuid() != 0, reason='only root can give files away')


@pytest.fixture
def config(tmp_path):
    path = tmp_path / 'watch.toml'
    path.write_text('a = 1  # mine\n')
    return path


@as_root
def test_a_service_can_still_read_its_own_file(config):
    os.chown(config, NOBODY.pw_uid, NOBODY.pw_gid)
    config.chmod(0o600)
    toml_edits.set_values(config, b=2)
    state = config.stat()
    assert (state.st_uid, state.st_gid, state.st_mode & 0o777) == (NOBODY.pw_uid, NOBODY.pw_gid, 0o600)
    assert config.read_text() == 'a = 1  # mine\nb = 2\n'


def test_a_link_stays_a_link(config):
    link = config.with_name('link.toml')
    link.symlink_to(config)
    toml_edits.set_values(link, b=2)
    assert link.is_symlink()
    assert config.read_text() == 'a = 1  # mine\nb = 2\n'


@as_root
def test_the_link_of_another_user_is_not_written_through(config):
    link = config.with_name('link.toml')
    link.symlink_to(config)
    os.lchown(link, NOBODY.pw_uid, NOBODY.pw_gid)
    machine.edit(link, 'b = 2\n')
    assert config.read_text() == 'a = 1  # mine\n'


def test_an_edit_that_would_spoil_the_file_is_refused(config):
    with pytest.raises(SetupError, match='cannot edit this layout'):
        machine.edit(config, '[a]\n[a]\n')
    assert config.read_text() == 'a = 1  # mine\n'
