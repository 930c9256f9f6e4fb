"""A real mail server and a webhook on loopback, and `edgelog watch` in front of them.

with MailServer() as mail:
    watch = start_watch(bin_dir, folder, brokers, mail.notify_table(), alert_after='5s')
    ...
    subject, body = mail.wait_for(1)[0]
    watch.stop()
"""

import asyncio
import base64
import email
import email.policy
import json
import math
import ssl
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from procs import Process, ready, wait_until

from tests.support.harness import free_port


class MailServer:
    """With `certificates`, a folder of certificates.make_server(), it demands TLS and the login.

    It refuses the mailbox `gone`, and clients that greet with a short name. With `exchange` it offers the logins that
    Microsoft Exchange does. XOAUTH2 takes the login's password as a token. It refuses a mail that holds `unwanted`.
    """

    def __init__(self, port=None, certificates=None, *, starttls=False, login=None, exchange=False):
        self.port, self.mails, self.envelopes, options = port or free_port(), [], [], {}
        self.url = f'{"smtps" if certificates and not starttls else "smtp"}://127.0.0.1:{self.port}'
        if certificates:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificates / 'server.pem', certificates / 'server.key')
            options = {'tls_context': context, 'require_starttls': True} if starttls else {'ssl_context': context}
            options |= {
                'auth_require_tls': starttls,
                'auth_required': starttls,
                'authenticator': lambda *given: AuthResult(
                    success=(given[-1].login.decode(), given[-1].password.decode()) == login, handled=False
                ),
            }
        self.exchange, self.login, self.unwanted, self.greets_after = exchange, login, None, 0
        self.answers, self.answer = threading.Event(), '250 OK'  # While that is clear, it keeps mails unconfirmed.
        self.answers.set()
        self.controller = Controller(
            self, hostname='127.0.0.1', port=self.port, server_hostname='localhost', ready_timeout=60, **options
        )

    def __enter__(self):
        self.controller.start()
        return self

    def __exit__(self, *_):
        self.controller.stop()

    async def handle_EHLO(self, _server, session, _envelope, hostname, responses):
        session.host_name = hostname
        await asyncio.sleep(self.greets_after)
        return ['250-AUTH GSSAPI NTLM LOGIN' if self.exchange and line.startswith('250-AUTH') else line for line in responses]

    async def auth_XOAUTH2(self, server, words):
        given = base64.b64decode(words[1]) if len(words) > 1 else await server.challenge_auth('')
        if given.decode() == 'user={}\1auth=Bearer {}\1\1'.format(*self.login):
            return AuthResult(success=True)
        await server.push('535-5.7.8 The token has expired. See')
        await server.push('535 5.7.8 the manual')
        return AuthResult(success=False, handled=True)

    async def handle_RCPT(self, _server, session, envelope, address, _options):
        if '.' not in session.host_name:
            return '504 5.5.2 Greet with a full name'
        if address.startswith('gone@'):
            return '550 5.1.1 No such mailbox'
        envelope.rcpt_tos.append(address)
        return '250 OK'

    async def handle_DATA(self, _server, _session, envelope):
        if self.unwanted and self.unwanted in envelope.content:
            return '554 5.7.1 Looks like spam'
        self.envelopes.append(envelope)
        self.mails.append(email.message_from_bytes(envelope.content, policy=email.policy.default))
        while not self.answers.is_set():
            await asyncio.sleep(0.05)
        return self.answer

    @property
    def messages(self):
        """The subject and the body of each mail so far."""
        return [(str(mail['Subject']), mail.get_content()) for mail in list(self.mails)]

    def wait_for(self, count, seconds=120):
        wait_until(lambda: len(self.mails) >= count, f'mail number {count} arrives', seconds)
        return self.messages

    def notify_table(self):
        return f'[[notify]]\nurl = "{self.url}"\nto = ["ops@example.org"]\n'


class Webhook:
    """Answers with `status`, and keeps what it has accepted. It refuses bodies above `bytes_max`."""

    def __init__(self):
        self.reason, self.arrivals, self.delay = b'', [], 0
        self.status, self.posts, self.refused, self.pings, self.authorization = 200, [], [], 0, None
        self.headers, self.bytes_max, self.requests = {}, math.inf, []  # `requests` has the headers and body of each post
        hook = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                status, hook.authorization = hook.status, self.headers['Authorization']
                if int(self.headers['Content-Length']) > hook.bytes_max:
                    status = 413
                body = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
                hook.arrivals.append(time.time())
                hook.requests.append((self.headers, body))
                (hook.posts if status == 200 else hook.refused).append(body)
                time.sleep(hook.delay)
                self.answer(status)

            def do_GET(self):
                hook.pings += 1
                self.answer(200)

            def answer(self, status):
                self.send_response(status)
                for name, value in hook.headers.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(hook.reason)

            def log_message(self, *_):
                pass

        self.server = ThreadingHTTPServer(('127.0.0.1', 0), Handler)
        self.url = f'http://127.0.0.1:{self.server.server_port}/secret-path'

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, args=[0.05], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def notify_table(self):
        return f'[[notify]]\nurl = "{self.url}"\n'


def start_watch(bin_dir, folder, brokers, settings='', *, alert_after='5s', name='watch', wait=True):
    """Returns the process, whose `url` is that of its admin port. `settings` is the text of its file."""
    config, admin = Path(folder) / f'{name}.toml', f'127.0.0.1:{free_port()}'
    config.write_text(settings)
    watch = Process(
        name,
        [
            Path(bin_dir) / 'edgelog',
            'watch',
            '--config',
            config,
            '--brokers',
            brokers,
            '--admin',
            admin,
            '--name',
            'test',
            '--alert-after',
            alert_after,
        ],
        Path(folder) / f'{name}.log',
    ).start()
    watch.url = f'http://{admin}'
    try:
        wait_until(lambda: not wait or ready(watch.url), 'edgelog watch is ready', 120, [watch])
    except BaseException:
        watch.stop()
        raise
    return watch
