"""Personal logins in Chromium: with a password, and through oauth2-proxy with an OpenID provider on loopback."""

import os
import sys
import unittest

import pytest
from procs import port_answers

from tests.compat import packages
from tests.console.browser import Browser, Keys, require_browser
from tests.support import buckets, harness
from tests.support.estate import BASE, PROXY_SECRET, SOUTH, basic, bearer, estate, password_of, until, write_text

pytestmark = [
    pytest.mark.full,
    pytest.mark.usefixtures('furnished_estate'),
    pytest.mark.needs('axe_core', 'oauth2_proxy', 'oidc_provider'),
]

PROXY_PORT, PROVIDER_PORT, FOREIGN_PORT = BASE + 820, BASE + 821, BASE + 822
# A foreign page tries every way that a browser allows. It cannot read the answers.
FOREIGN_PAGE = """<h1>Another site</h1><script>
const target = new URLSearchParams(location.search).get('target');
const body = JSON.stringify({user: 'caretaker', password: 'PASSWORD'});
const tries = ['login', 'logout'].flatMap((path) => [
  fetch(`${target}/api/v1/${path}`, {method: 'POST', mode: 'no-cors', credentials: 'include', body}),
  fetch(`${target}/api/v1/${path}`, {method: 'POST', credentials: 'include', body,
                                     headers: {'Content-Type': 'application/json'}}),
]);
tries.push(fetch(`${target}/oauth2/sign_out`, {mode: 'no-cors', credentials: 'include', redirect: 'follow'}));
Promise.allSettled(tries).then(() => document.body.append('It has tried.'));
</script>""".replace('PASSWORD', password_of('caretaker'))


def install():
    """Returns oauth2-proxy, and the folder of modules with the provider."""
    try:
        return buckets.install('oauth2-proxy'), packages.oidc_provider()
    except buckets.Unavailable as why:
        harness.skip(f'no oauth2-proxy: {why}')


@pytest.fixture(scope='module', autouse=True)
def foreign_site(furnished_estate):  # noqa: ARG001
    require_browser()
    write_text(estate.folder / 'foreign/index.html', FOREIGN_PAGE)
    estate.start(
        'foreign', sys.executable, '-m', 'http.server', '--bind', '127.0.0.1', '-d', estate.folder / 'foreign', FOREIGN_PORT
    )
    until(lambda: port_answers(FOREIGN_PORT), 'the foreign site')


class People(unittest.TestCase):
    def setUp(self):
        self.browser = Browser(estate.folder / self.id())
        self.addCleanup(self.browser.driver.quit)
        self.browser.resize(1280)
        self.open = self.browser.driver.get

    def shows(self, url, pattern):
        self.open('about:blank')
        self.open(url)
        self.browser.shows(pattern)
        if folder := os.environ.get('SCREENSHOTS'):
            self.browser.driver.save_screenshot(f'{folder}/{url.partition("#/")[2].replace("/", "-")}.png')

    def sign_in(self, user):
        self.browser.tab_to('input[name=user]', user, Keys.TAB, password_of(user), Keys.ENTER)

    def visit_foreign_page(self, target):
        self.shows(f'http://localhost:{FOREIGN_PORT}/?target={target}', 'It has tried')
        self.assertIn('blocked by CORS', ' '.join(self.browser.errors()))

    def assert_sees_one_building(self, url):
        for page, text in (
            ('', '1 of 1'),
            ('agents', 'north'),
            ('agents/north', 'lobby'),
            ('devices', '21.5'),
            ('devices/north%2Flobby', '30 values'),
            ('losses', 'north'),
            ('topics', 'climate'),
            ('topics/climate', 'north/lobby'),
        ):
            self.shows(f'{url}/#/{page}', text)
            seen = self.browser.run('return document.body.innerText')
            self.assertEqual([word for word in (*SOUTH, 'Alice', 'Groups', 'Lake', 'Audit') if word in seen], [], page)
        self.assertEqual(self.browser.errors(), [])

    def test_a_caretaker_sees_one_building_until_removed(self):
        url = estate.console.url
        estate.add_user('leaver', 'viewer', '--sites', 'north', '--topics', 'climate')
        self.visit_foreign_page(url)
        self.shows(url, 'Sign in')
        self.assertEqual(self.browser.violations(), [])
        self.sign_in('leaver')
        self.browser.shows('leaver')
        self.visit_foreign_page(url)
        self.assert_sees_one_building(url)
        estate.edgelog('user', 'remove', 'leaver', '--yes')
        self.browser.shows('Your session has ended')
        self.assertNotIn('lobby', self.browser.run('return document.body.innerText'))

    def test_a_new_password_ends_a_session(self):
        estate.add_user('careless', 'viewer', '--sites', 'north')
        session = bearer(estate.post('login', user='careless', password=password_of('careless'))[1]['token'])
        estate.api('agents', 'careless')
        estate.edgelog('user', 'password', 'careless')
        for headers in (session, basic('careless')):
            until(lambda headers=headers: estate.request('/api/v1/agents', headers)[0] == 401, 'the old password is refused')

    def test_an_auditor_reads_the_trail_and_signs_out(self):
        estate.api('topics/climate/csv', 'caretaker')
        self.shows(estate.console.url, 'Sign in')
        self.sign_in('dpo')
        self.browser.shows('Audit trail')
        self.shows(f'{estate.console.url}/#/audit', r'caretaker\s+127.0.0.1\s+download\s+climate')
        self.assertEqual(self.browser.violations(), [])
        self.browser.tab_to('#sign-out')
        self.browser.shows('Sign in')
        estate.await_entry(user='dpo', action='logout')

    def test_single_sign_on_through_oauth2_proxy(self):
        (proxy, modules), url = install(), f'http://127.0.0.1:{PROXY_PORT}'
        estate.edgelog(
            'user', 'add', 'ada@example.org', '--role', 'viewer', '--sites', 'north', '--topics', 'climate', '--no-password'
        )
        provider = estate.start(
            'provider',
            'node',
            harness.ROOT / 'tests/console/identity_provider.mjs',
            modules,
            PROVIDER_PORT,
            f'{url}/oauth2/callback',
        )
        until(lambda: provider.must_run() or port_answers(PROVIDER_PORT), 'the provider')
        running = estate.start(
            'proxy',
            proxy,
            '--config',
            write_text(
                estate.folder / 'proxy.cfg',
                f"""
provider = "oidc"
oidc_issuer_url = "http://127.0.0.1:{PROVIDER_PORT}"
client_id = "console"
client_secret = "secret-of-the-client"
code_challenge_method = "S256"
http_address = "127.0.0.1:{PROXY_PORT}"
redirect_url = "{url}/oauth2/callback"
email_domains = ["example.org"]
cookie_secret = "0123456789abcdef0123456789abcdef"
cookie_secure = false
cookie_samesite = "lax"
skip_provider_button = true
upstreams = ["{estate.console.url}"]
prefer_email_to_user = true
basic_auth_password = "{PROXY_SECRET}"
api_routes = ["^/api/"]
""",
            ),
        )
        until(lambda: running.must_run() or port_answers(PROXY_PORT), 'the proxy')
        self.visit_foreign_page(url)
        self.shows(url, 'Company login')
        self.browser.tab_to('input[name=mail]', 'ada@example.org', Keys.ENTER)
        self.browser.shows('1 of 1')
        self.visit_foreign_page(url)
        self.assert_sees_one_building(url)
        forged = {'X-Forwarded-User': 'dpo', 'X-Forwarded-Email': 'dpo', **basic('admin', 'guess')}
        answer = self.browser.run('return fetch("api/v1/agents", {headers: arguments[0]}).then((r) => r.json())', forged)
        self.assertEqual((answer['user'], len(answer['agents'])), ('ada@example.org', 1))
        estate.api('agents', {'X-Forwarded-User': 'ada@example.org'}, 401)
        self.assertEqual(len(estate.await_entry(user='ada@example.org', action='login', detail='through the proxy')), 1)
        estate.edgelog('user', 'remove', 'ada@example.org', '--yes')
        self.browser.shows('no role in the console')
