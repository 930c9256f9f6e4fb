"""A browser that signs in to the console of the estate, and taps what a person would."""

import os

from tests.console.browser import Browser, Keys
from tests.support.estate import estate, password_of, until


class Page(Browser):
    def start(self, width, user='manager'):
        self.resize(width)
        self.driver.get(f'{estate.console.url}/#/')
        if self.run('return document.getElementById("user").textContent') != user:
            self.run('localStorage.clear()')
            self.driver.refresh()
            self.tab_to('input[name=user]', user, Keys.TAB, password_of(user), Keys.ENTER)
        self.shows(user)

    def tap(self, *texts):
        find = """const found = [...document.querySelectorAll("a, button")].find((one) => one.checkVisibility()
            && one.textContent.startsWith(arguments[0])); found?.click(); return !!found"""
        for text in texts:
            until(lambda text=text: self.run(find, text), lambda text=text: f'"{text}" is on the page: {self.errors()}')

    def examine(self, name):
        if folder := os.environ.get('SCREENSHOTS'):
            self.driver.save_screenshot(f'{folder}/{name}-{self.run("return innerWidth")}.png')
        assert self.violations() + self.errors() == []
