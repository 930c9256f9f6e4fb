"""Headless Chromium, used by keyboard alone."""

import os
import shutil

from tests.compat import kafka, packages
from tests.support import harness
from tests.support.world import SECONDS, until

try:
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service
    from selenium.webdriver.common.keys import Keys
except ImportError:  # Only ./run test --full installs it, but every run discovers these tests.
    webdriver = Service = Keys = None

FLAGS = (
    '--headless',
    '--disable-gpu',
    '--disable-quic',
    '--no-first-run',
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
    '--disable-dev-shm-usage',
)
SCRIPT_SECONDS = 600  # This only ends a script that hangs. axe-core computes for seconds, and other suites share the processor.


def require_browser():
    if not shutil.which('chromedriver') or not webdriver:
        harness.skip('install chromium-driver and python3-selenium')
    try:
        packages.axe_core()
    except kafka.Unavailable as why:
        harness.skip(str(why))


class Browser:
    def __init__(self, profile, downloads=None):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which('chromium')
        for flag in (*FLAGS, f'--user-data-dir={profile}', *(['--no-sandbox'] if os.geteuid() == 0 else [])):
            options.add_argument(flag)
        # A script's click is no gesture, so Chromium would ask before the second file of a page.
        several = {'profile.default_content_setting_values.automatic_downloads': 1}
        options.add_experimental_option('prefs', {'download.default_directory': str(downloads or profile), **several})
        options.set_capability('goog:loggingPrefs', {'browser': 'SEVERE'})
        self.driver = webdriver.Chrome(service=Service(shutil.which('chromedriver')), options=options)
        self.driver.set_script_timeout(SCRIPT_SECONDS)
        self.run = self.driver.execute_script
        self.use_locale('en-GB')

    def use_locale(self, name):
        """It applies to the pages that are loaded afterwards."""
        for setting in ({}, {'locale': name}):  # Chromium refuses to replace an override.
            self.driver.execute_cdp_cmd('Emulation.setLocaleOverride', setting)

    def resize(self, width, theme='light', height=800):
        self.driver.execute_cdp_cmd(
            'Emulation.setDeviceMetricsOverride', {'width': width, 'height': height, 'deviceScaleFactor': 1, 'mobile': False}
        )
        self.driver.execute_cdp_cmd(
            'Emulation.setEmulatedMedia', {'features': [{'name': 'prefers-color-scheme', 'value': theme}]}
        )

    def shows(self, pattern, seconds=SECONDS):
        try:
            until(lambda: self.run('return new RegExp(arguments[0]).test(document.body.innerText)', pattern), pattern, seconds)
        except AssertionError as error:
            raise AssertionError(f'{error}\n{self.run("return document.body.innerText")[:1500]}') from None

    def type(self, *keys):
        webdriver.ActionChains(self.driver).send_keys(*keys).perform()

    def tab_to(self, selector, *keys):
        """Presses Tab until the element has the focus, then the keys or Enter."""
        until(
            lambda: self.run('return !!document.querySelector(arguments[0])', selector),
            lambda: f'{selector} in {self.run("return document.body.innerText")[:500]}: {self.driver.get_log("browser")}',
        )
        for _ in range(150):
            if self.run('return document.activeElement.matches(arguments[0])', selector):
                return self.type(*keys or [Keys.ENTER])
            self.type(Keys.TAB)
        raise AssertionError(f'Tab does not reach {selector}')

    def violations(self):
        """Of axe-core's rules, and of the page's width."""
        if not self.run('return !!window.axe'):
            self.run(packages.axe_core().read_text())
        found = self.run(
            'return axe.run({preload: false, resultTypes: ["violations"]})'
            '.then((all) => all.violations.map((v) => `${v.id}: ${v.nodes[0].html}`))'
        )
        return found + ['too wide'] * self.run('return document.documentElement.scrollWidth > innerWidth')

    def errors(self):
        return [entry['message'] for entry in self.driver.get_log('browser') if entry['source'] != 'network']
