"""A caretaker's phone at night, two weeks after signing in: the mail's link, the banner, and the browser's locale.
With SCREENSHOTS=DIR it saves each step."""

import contextlib
import json
import re
from pathlib import Path

import pytest
from console import Console

from tests.console.browser import Keys, require_browser
from tests.console.phone_test import send_a_day
from tests.console.tapping import Page
from tests.support import harness
from tests.support.alerting import MailServer
from tests.support.estate import BASE, EVENTS_TOKEN, basic, bearer, estate, password_of, until, write_text

pytestmark = [pytest.mark.full, pytest.mark.needs('axe_core')]

NAMES = {'north': 'Sporthalle Nord', 'south': 'Ärztehaus <b>2</b>'}


@pytest.fixture(scope='module')
def mail():
    require_browser()
    with MailServer() as server, estate.opened(harness.options.bin):
        estate.console.stop()
        estate.console = estate.start_console(BASE + 800, '--logins', '--sessions', estate.folder / 'sessions')
        settings = f'console_url = "{estate.console.url}"\n{server.notify_table()}level = "alarm"\n'
        estate.furnish('--config', write_text(estate.folder / 'watch.toml', settings))
        for site, name in NAMES.items():
            labels = {'region': site, 'name': name, 'zone': 'Europe/Berlin'}
            estate.edgelog(
                'produce', 'edgelog.sites', '--key', f'labels/{site}', lines=json.dumps({'v': 1, 'labels': labels}) + '\n'
            )
        estate.add_user('keeper', 'caretaker', '--sites', 'north', '--topics', '*')
        estate.add_user('manager', 'caretaker', '--sites', '*', '--topics', '*')
        estate.add_user('shifted', 'console', '--topics', '*')
        send_a_day()
        yield server


@pytest.fixture
def phone(mail, tmp_path):  # noqa: ARG001
    for site in NAMES:
        estate.run('alert', 'ack', site, '--force')
    until(lambda: estate.api('alarms', 'admin')['matching'] == 0, 'no alarm is open')
    page = Page(tmp_path)
    page.resize(390)
    yield page
    page.driver.quit()
    if not estate.console.process.running():
        restart_console()


def restart_console():
    estate.console.stop()
    estate.console.start()


@contextlib.contextmanager
def console_at(offset):
    """Replaces the console by one whose clock is shifted, as by -14d. The brokers' CA is new, so it uses no TLS."""
    library = next(Path('/usr/lib').glob('*/faketime/libfaketimeMT.so.1'), None)
    if not library:
        harness.skip('install faketime')
    login = estate.log.config('shifted', {'security.protocol': 'sasl_plaintext', 'ssl.ca.location': None})
    flags = '--logins', '--kafka-config', login, '--sessions', estate.folder / 'sessions'
    shifted = Console(
        estate.bin, estate.log.addresses('sasl_plaintext'), estate.console.port, estate.folder / offset, flags=flags
    )
    shifted.process.environment = {'LD_PRELOAD': str(library), 'FAKETIME': offset, 'DONT_FAKE_MONOTONIC': '1'}
    estate.console.stop()
    try:
        shifted.start()
        yield
    finally:
        shifted.stop()
        estate.console.start()


def stay_signed_in(phone, user):
    phone.driver.get(estate.console.url)
    phone.tab_to('input[name=user]', user, Keys.TAB, password_of(user), Keys.TAB, ' ')
    phone.examine('sign-in')
    phone.type(Keys.ENTER)
    phone.shows(f'{user}\\s+Sign out')


def smoke(site, device):
    estate.send(site, {'stream': 'climate', 'device': device, 'smoke': True})
    until(lambda: f'{site}/{device}' in json.dumps(estate.api('alarms', 'admin', values=1)), 'the alarm is open')


def tap_in_sight(phone, selector):
    """A phone's own bars leave about 660 pixels."""
    found = until(lambda: phone.driver.find_elements('css selector', selector), selector)[0]
    assert phone.run('return arguments[0].getBoundingClientRect().bottom + scrollY', found) < 660
    found.click()


def await_banner(phone, pattern):
    until(
        lambda: re.fullmatch(pattern, phone.run('return document.getElementById("danger").innerText')), f'the banner is {pattern}'
    )


def test_smoke_is_taken_in_two_taps_two_weeks_after_signing_in_and_after_a_restart(phone, mail):
    with console_at('-14d'):
        stay_signed_in(phone, 'keeper')
        token = phone.run('return localStorage["edgelog.session"]')
        phone.run('localStorage.clear(); location = "about:blank"')  # as Safari does after a week
    smoke('north', 'kitchen')
    body = until(lambda: [body for _, body in mail.messages if 'kitchen' in body], 'the mail')[0]
    phone.driver.get(re.search(r'http://\S+', body)[0])
    await_banner(phone, 'Danger: Smoke at Sporthalle Nord. Nobody has taken it.')
    phone.shows('1 open alarm')
    phone.examine('link')
    tap_in_sight(phone, 'li.urgent button')
    tap_in_sight(phone, 'dialog [type=submit]')
    phone.shows('Taken by keeper')
    await_banner(phone, '')
    assert phone.driver.title == 'Sporthalle Nord · edgelog'
    estate.await_entry(user='keeper', action='login', detail='by a saved session')

    for offset, status in (('+15d', 200), ('+17d', 401)):
        with console_at(offset):
            assert estate.request('/api/v1/sites', bearer(token))[0] == status


def test_signing_out_a_new_password_and_a_removed_user_end_it(phone):
    stay_signed_in(phone, 'keeper')
    tokens = [phone.run('return localStorage["edgelog.session"]')]
    estate.console.stop()
    phone.tap('Sign out')
    phone.shows('You are still signed in')
    estate.console.start()
    phone.tap('Sign out')
    phone.shows('Stay signed in for 30 days')
    for user in ('changed', 'removed'):
        estate.add_user(user, 'viewer', '--sites', 'north', '--topics', '*')
        tokens.append(estate.post('login', user=user, password=password_of(user), stay=True)[1]['token'])
    restart_console()
    assert [estate.request('/api/v1/sites', bearer(token))[0] for token in tokens] == [401, 200, 200]
    estate.edgelog('user', 'password', 'changed', '--password-file', estate.secret('another-long-password'))
    estate.edgelog('user', 'remove', 'removed', '--yes')
    for token in tokens:
        until(lambda token=token: estate.request('/api/v1/sites', bearer(token))[0] == 401, 'the session has ended')
    assert not [file for file in (estate.folder / 'sessions').iterdir() if re.search('changed|removed', file.read_text())]


@pytest.mark.parametrize(
    'typed', [('user', 'keeper', '\t', password_of('keeper')), ('token', EVENTS_TOKEN)], ids=['login', 'token']
)
def test_signing_out_does_not_bring_back_the_session_that_another_tab_has_saved(phone, typed):
    phone.driver.get(estate.console.url)
    phone.shows('Stay signed in for 30 days')
    first = phone.driver.current_window_handle
    phone.run('addEventListener("visibilitychange", (event) => event.stopPropagation(), true)')  # as in a second window
    phone.driver.switch_to.new_window('tab')
    stay_signed_in(phone, 'manager')
    phone.driver.close()
    phone.driver.switch_to.window(first)
    phone.driver.find_element('name', typed[0]).send_keys(*typed[1:], Keys.ENTER)
    phone.shows('Sign out')
    phone.tap('Sign out')
    phone.shows('Stay signed in for 30 days')


def test_an_administrator_is_told_that_the_session_is_short(phone):
    stay_signed_in(phone, 'admin')
    phone.shows('This login cannot stay signed in')
    restart_console()
    phone.shows('Your session has ended')


def test_the_banner_is_on_every_page_for_untaken_and_unmuted_dangers_of_the_own_sites(phone):
    phone.start(390, 'keeper')
    smoke('south', 'attic')
    estate.send('north', {'stream': 'doors', 'device': 'gate', 'event': 'forced'})
    assert estate.post('acts/mute', basic('keeper'), site='north', for_ms=3_600_000, why='Drill')[0] == 200
    until(lambda: estate.api('sites/north', 'keeper')['mutes'], 'the site is muted')
    smoke('north', 'drill')
    assert estate.api('alarms', 'keeper', untaken_dangers=1)['matching'] == 0
    assert estate.api('alarms', 'admin', untaken_dangers=1)['site_names'] == {'south': NAMES['south']}
    estate.post('acts/unmute', basic('keeper'), id=estate.api('sites/north', 'keeper')['mutes'][0]['id'])
    for page in ('sites', 'devices', 'devices/north%2Flobby', 'topics/climate', 'logbook/north', 'sites/nowhere', 'groups'):
        phone.driver.get('about:blank')
        phone.driver.get(f'{estate.console.url}/#/{page}')
        await_banner(phone, 'Danger: Smoke at Sporthalle Nord. Nobody has taken it.')
        assert phone.driver.title.startswith('⚠ Smoke at Sporthalle Nord · ')
    phone.tap('Danger')
    phone.shows('2 open alarms')
    phone.run('document.getElementById("pause").click()')
    smoke('north', 'cellar')
    await_banner(phone, 'Danger: Smoke at Sporthalle Nord, and 1 more. Nobody has taken it.')


def test_only_dangers_are_red_in_the_list_of_devices(phone):
    phone.start(1280)
    estate.send('north', {'stream': 'climate', 'device': 'cover', 'tamper': True})
    smoke('north', 'stove')
    phone.driver.get(f'{estate.console.url}/#/devices')
    phone.shows('^(?=[^]*Smoke)[^]*Tampering')
    marks = phone.run('return [...document.querySelectorAll("main .status")].map((one) => [one.innerText, one.className])')
    assert ['Smoke', 'status critical'] in marks
    assert ['Tampering', 'status warning'] in marks


def test_a_tap_shows_at_once_that_it_is_loading(phone):
    phone.start(390)
    phone.shows('Sporthalle Nord')
    phone.run(
        'const {fetch} = window, held = new Promise((go) => { window.go = go });'
        'window.fetch = (...all) => held.then(() => fetch(...all))'
    )
    phone.tap('Sporthalle Nord')
    phone.shows('Loading…')
    phone.examine('loading')
    phone.run('go()')
    phone.shows('^(?![^]*Loading…)[^]*No open alarms')


@pytest.mark.parametrize(
    ('locale', 'degrees', 'energy', 'since'),
    [
        ('de-DE', '21,5 °C', '3.463,25 kWh', r'Since \d+\. \w+\.?, \d\d:\d\d'),
        ('en-US', '21.5 °C', '3,463.25 kWh', r'Since \w+ \d+, \d\d:\d\d\s[AP]M'),
    ],
    ids=['de-DE', 'en-US'],
)
def test_numbers_and_dates_follow_the_browser_and_buildings_have_their_names(phone, locale, degrees, energy, since):
    phone.use_locale(locale)
    phone.start(390)
    estate.send('north', {'stream': 'climate', 'device': 'main', 'energy_wh': 3_463_250, 'serial': 12_345_678, 'factor': 1.125})
    phone.driver.get(f'{estate.console.url}/#/sites?sort=name')
    phone.shows(r'Ärztehaus <b>2</b>[^]*Site south[^]*Sporthalle Nord')
    smoke('north', locale)
    await_banner(phone, 'Danger.*')
    phone.examine(f'{locale}-sites')
    phone.tap('Sporthalle Nord')
    phone.shows(f'{since}[^]*{re.escape(degrees)}')
    phone.examine(f'{locale}-building')
    for page, text in (
        ('devices', r'lobby \(Sporthalle Nord\)'),
        ('devices/north%2Fmain', rf'{re.escape(energy)}[^]*12345678[^]*1{degrees[2]}125\b'),
        ('devices/north%2F0x00158d01?tab=chart', rf'\d\d\{degrees[2]}\d °C'),
        ('alerts', r'Smoke[^]*\d\d:\d\d:\d\d'),
    ):
        phone.driver.get(f'{estate.console.url}/#/{page}')
        phone.shows(f'^(?![^]*Loading…)[^]*{text}')
        phone.examine(f'{locale}-{re.sub(r"[^a-z0-9]+", "-", page)}')
    assert [site['name'] for site in estate.api('sites', 'admin')['sites']] == ['north', 'south']
