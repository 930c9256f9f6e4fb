"""How the demo speaks: lines that stay and, on a terminal, one line of status below them."""

import contextlib
import os
import select
import shutil
import sys
import termios
import textwrap
import time

WIDTH, MARGIN = 100, ' ' * 9
QUIET_SECONDS = 15  # at most, between two lines in a pipe


class Screen:
    def __init__(self) -> None:
        self.begin = self.last_line = time.monotonic()
        self.erase = '\r\x1b[K' if sys.stdout.isatty() else ''

    def line(self, text: str) -> None:
        self.last_line = time.monotonic()
        print(self.erase + text, flush=True)

    def tell(self, text: str, *details: str) -> None:
        self.line(
            textwrap.fill(
                f'{time.monotonic() - self.begin:5.1f} s  {text}', WIDTH, subsequent_indent=MARGIN, break_on_hyphens=False
            )
        )
        for detail in details:
            self.line(f'{MARGIN}  {detail}')

    def status(self, text: str) -> None:
        if self.erase:
            print(self.erase + (MARGIN + text)[: shutil.get_terminal_size().columns - 1], end='', flush=True)

    def wants_progress(self) -> bool:
        return bool(self.erase) or time.monotonic() - self.last_line >= QUIET_SECONDS

    def progress(self, text: str) -> None:
        """A status that a pipe also gets, as a line now and then."""
        if not self.erase and self.wants_progress():
            self.tell(text)
        self.status(text)

    def is_attended(self) -> bool:
        """Whether somebody can press Enter. A job in the background would be stopped for reading."""
        if not (self.erase and os.isatty(0)):
            return False
        with contextlib.suppress(OSError):
            return os.tcgetpgrp(0) == os.getpgrp()
        return True

    def await_enter(self, prompt: str, seconds: float) -> None:
        with contextlib.suppress(termios.error):
            termios.tcflush(0, termios.TCIFLUSH)  # What was typed during the build is no answer.
        self.line(prompt)
        if select.select([0], [], [], seconds)[0]:
            os.read(0, 4096)
