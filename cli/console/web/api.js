// Reads from the console's API. The token is sent in a header, so other websites cannot use it.
export const token = {
  get: () => sessionStorage.getItem('edgelog.token') ?? '',
  set: (value) => sessionStorage.setItem('edgelog.token', value),
};

// Errors have the HTTP `status`, if there was an answer.
export async function get(path, query = {}, signal) {
  const parameters = new URLSearchParams(Object.entries(query).filter(([, value]) => (value ?? '') !== ''));
  const headers = token.get() ? { Authorization: `Bearer ${token.get()}` } : {};
  const limited = AbortSignal.any([signal, AbortSignal.timeout(30_000)]);
  const response = await fetch(`api/v1/${path}?${parameters}`, { signal: limited, headers }).catch(() => {
    throw new Error('Cannot reach the console. Check that “edgelog console” is running.');
  });
  const answer = await response.json().catch(() => null);
  signal.throwIfAborted();
  if (response.ok && answer) return answer;
  throw Object.assign(new Error(answer?.error ?? `The console returned HTTP ${response.status}.`), { status: response.status });
}
