// The audit trail, newest first. The console reads it with the auditor's own login.
import { fixedPeriod, periodMenu, periodText } from './period.js';
import { listDownload } from './sheet.js';
import { commands, count, field, h, status, suggesting, table, time } from './ui.js';

const page = 100,
  lateMs = 36e5,
  dayMs = 864e5;
const periods = [
  ['1', 'Last 24 hours'],
  ['7', 'Last 7 days'],
  ['30', 'Last 30 days'],
  ['all', 'All'],
];
// Those of docs/operate/audit.md.
const actions = `acknowledge ask-site backup change-cluster change-device change-quota change-rights change-site change-topic
  change-user chart create-topic delete-records delete-topic download dry-run erase failed-login forget import invite login logout
  migrate mute order read recompute replace-ca replay restore revoke search seek send-command unmute upgrade view`.split(/\s+/);
let search = null; // what the steps have found for the present address
let password = ''; // of a user whom the proxy has signed in
addEventListener('hashchange', () => (search = null));

const proof = () => password && { 'X-Edgelog-Password': encodeURIComponent(password) };

const newestFirst = (a, b) => b.time_ms - a.time_ms;
const idOf = (e) => `${e.writer} ${e.id} ${e.time_ms}`;

// Entries reach the log out of order, so a page is a period: it has every entry from `from_ms` on, which is the time of
// its hundredth.
function addEntries(s, entries) {
  const rows = [...new Map([...s.rows, ...entries].map((e) => [idOf(e), e])).values()].sort(newestFirst);
  s.from_ms = rows[page - 1]?.time_ms;
  s.rows = rows.filter((e) => !(e.time_ms < s.from_ms));
}

export async function load({ query }, api) {
  const id = JSON.stringify(query),
    days = Number(query.period ?? 30);
  if (search?.id !== id) {
    const filter = {
      user: query.user,
      site: query.site,
      topic: query.topic,
      action: query.action,
      ...(fixedPeriod(query) ?? { from_ms: days > 0 ? Date.now() - days * dayMs : '' }),
    };
    search = { id, filter, rows: [], running: true };
  }
  const s = search;
  try {
    // Once it has finished, it looks only for what is new, or was stored late.
    if (!s.next) s.began = Date.now();
    const from_ms = Math.max(s.filter.from_ms || 0, s.from_ms ?? 0, s.read_ms ? s.read_ms - lateMs : 0);
    const step = await api(
      'audit',
      { ...s.filter, from_ms, to_ms: query.before ?? s.filter.to_ms, cursor: s.next, limit: 500 },
      proof(),
    );
    addEntries(s, step.entries);
    s.next = step.next;
    if (!s.next) Object.assign(s, { running: false, read_ms: s.began });
    return { ...step, search: s, again_ms: s.next ? 0 : 15_000 };
  } catch (error) {
    if (error.status !== 403 || 'only_audits' in (error.answer ?? {})) throw error;
    password = '';
    return {
      refusal: error.message,
      console: '',
      updated_ms: Date.now(),
      now_ms: Date.now(),
      unreadable: [],
      again_ms: 3_600_000,
    };
  }
}

function passwordForm({ refusal }, { reload }) {
  const onsubmit = (event) => {
    event.preventDefault();
    password = event.target.elements.password.value;
    reload();
  };
  return h(
    'form',
    { class: 'sign-in', onsubmit },
    h('h1', {}, 'Audit trail'),
    h('p', { role: 'alert' }, refusal),
    h(
      'label',
      {},
      h('span', {}, 'Password'),
      h('input', { name: 'password', type: 'password', autocomplete: 'current-password', required: true }),
    ),
    h('button', { type: 'submit' }, 'Show the trail'),
  );
}

const period = (e) =>
  [e.from_ms !== null && `from ${time.date(e.from_ms)}`, e.to_ms !== null && `to ${time.date(e.to_ms)}`]
    .filter(Boolean)
    .join(' ');
const columns = [
  { name: 'Time', narrow: 'main', cell: (e) => time.moment(e.time_ms) },
  { name: 'User', narrow: 'side', cell: (e) => e.user },
  { name: 'From', cell: (e) => e.address },
  { name: 'Action', cell: (e) => [e.action, e.count > 1 && ` (${count(e.count)} times)`] },
  { name: 'Topic', cell: (e) => e.topic },
  { name: 'Site', cell: (e) => e.site },
  {
    name: 'Detail',
    narrow: 'wide',
    cell: (e) => [e.detail, period(e), e.fields && `fields: ${e.fields}`].filter(Boolean).join('; '),
  },
  { name: 'Written by', cell: (e) => [e.source, e.writer && ` (${e.writer})`] },
];

const erasure = (e) =>
  h(
    'li',
    {},
    status(
      'warning',
      `Entries may be missing: on ${time.date(e.time_ms)}, ${e.user} ${e.action === 'delete-topic' ? 'deleted the trail' : `changed the trail: ${e.detail}`}`,
    ),
  );

export function render(data, context) {
  if (data.refusal) return passwordForm(data, context);
  const {
      route: { query },
      set,
      reload,
    } = context,
    s = data.search;
  const filter = (id, title, hint) => field(id, title, query[id], hint, (value) => set({ [id]: value, before: '' }));
  const button = (name, onclick) => h('button', { type: 'button', class: 'quiet', onclick }, name);
  // Reads of all sites match any name, so for a site that does not exist they would only hide the mistake.
  const isMeant = (e) => !data.site_unknown || e.site.split(', ').includes(query.site);
  const rows = s.rows.filter(isMeant);
  const readPage = async (api, place) => {
    const { entries, next } = await api('audit', { ...s.filter, ...place }, proof());
    return { rows: entries.filter(isMeant), next };
  };
  return h(
    'div',
    {},
    h('h1', {}, 'Audit trail'),
    h(
      'ul',
      { class: 'troubles' },
      data.erasures.map(erasure),
      data.site_unknown && h('li', {}, `There is no site “${query.site}” now. Only the entries that name it are shown.`),
    ),
    h(
      'div',
      { class: 'tools' },
      filter('user', 'User', 'All'),
      filter('site', 'Site', 'All'),
      filter('topic', 'Topic', 'All'),
      suggesting(
        filter('action', 'Action', 'All'),
        actions.map((action) => [action]),
      ),
      periodMenu('period', periods, query.period ?? '30', query, () => (value) => set({ period: value, before: '' })),
    ),
    h('div', {}, periodText(s.filter, s.read_ms)),
    h(
      'p',
      { class: 'pages' },
      s.running
        ? 'Searching'
        : [
            button('Refresh', () => {
              search = null;
              reload();
            }),
            s.from_ms && button('Older', () => set({ before: s.from_ms }, { push: true })),
          ],
      listDownload('audit', readPage, context.redraw, newestFirst),
    ),
    table({
      caption: 'Audit trail',
      columns,
      rows,
      key: idOf,
      empty: s.running ? 'Nothing yet.' : 'No matching entries.',
    }),
    commands('edgelog audit --from 30d --csv > audit.csv'),
  );
}
