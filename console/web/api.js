// Talks to the console's API. Every proof is sent in a header, so other websites cannot use it.
import { learnNames } from './names.js';

const stored = (storage, name) => ({ get: () => storage.getItem(name) ?? '', set: (value) => storage.setItem(name, value) });
// A shared token lasts as long as its tab. A person's session ends on the server, so all tabs may share it.
export const token = stored(sessionStorage, 'edgelog.token');
export const session = stored(localStorage, 'edgelog.session');
// A sentence for the user that must survive a reload.
export const notice = stored(sessionStorage, 'edgelog.notice');
// Who has last seen which address in this tab.
export const lastSeen = stored(sessionStorage, 'edgelog.seen');
export const proof = () => token.get() || session.get();

// Errors have the HTTP `status` and the members of the `answer`, if there was one.
async function call(path, { signal, headers, ...options }) {
  const limited = AbortSignal.any([signal, AbortSignal.timeout(30_000)].filter(Boolean));
  const all = { ...headers, ...(proof() && { Authorization: `Bearer ${proof()}` }) };
  const response = await fetch(`api/v1/${path}`, { ...options, signal: limited, headers: all }).catch(() => {
    throw new Error(
      limited.reason?.name === 'TimeoutError'
        ? 'No answer came within 30 seconds. Your connection is slow, or the server waits for its log or its lake.'
        : 'Cannot reach the console. Check your connection, or reload the page to sign in again.',
    );
  });
  const answer = await response.json().catch(() => null);
  signal?.throwIfAborted();
  if (response.ok && answer) {
    learnNames(answer);
    return answer;
  }
  const reason = answer?.error ?? `The console returned HTTP ${response.status}.`;
  throw Object.assign(new Error(answer?.waiting ? `Still waiting for the log, and trying again: ${reason}` : reason), {
    status: response.status,
    answer,
  });
}

export const get = (path, query = {}, signal, headers) =>
  call(`${path}?${new URLSearchParams(Object.entries(query).filter(([, value]) => (value ?? '') !== ''))}`, { signal, headers });

export const post = (path, body = {}) =>
  call(path, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) });
