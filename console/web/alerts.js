// Alarms and faults: the open alarms on the overview and on a site's page, and the history of all.
import * as acts from './acts.js';
import { classes, classMark, faultList, serviceFaults, withCode } from './faults.js';
import { listBody } from './list.js';
import { muteSentence } from './mutes.js';
import { keyText, siteName } from './names.js';
import { listDownload } from './sheet.js';
import { siteTime } from './site_time.js';
import { commands, count, duration, h, label, link, plural, status, time, word } from './ui.js';
import { devicePlace, fieldOf, fieldsOf, plainCondition, shown } from './values.js';

const valuesMax = 5;

// Devices and values need the right to read events, and the audit trail. Without them, an alarm still shows its title and its site.
const withValues = (api, path, query) =>
  api(path, { ...query, values: 1 }).catch((error) =>
    [403, 429, 503].includes(error.status) ? api(path, query) : Promise.reject(error),
  );

export const loadAlarms = (api, query) => withValues(api, 'alarms', query);

export const labelText = (labels) =>
  Object.entries(labels)
    .filter(([name, value]) => value && !['bundle', 'zone', 'time_zone'].includes(name))
    .toSorted(([a], [b]) => (b === 'address') - (a === 'address'))
    .map(([name, value]) => (['address', 'name'].includes(name) ? value : `${label(name)} ${value}`))
    .join(' · ');

// The overview with the faults of the moment. Viewers may not see the flow.
export async function loadOverview(api) {
  const data = await api('overview'),
    flow = ['viewer', 'caretaker'].includes(data.role) ? undefined : await api('flow');
  return { ...data, faults: [...data.alerts, ...serviceFaults(flow)] };
}

const siteLink = (site) => link('sites', site, siteName(site));
const keyOf = (n) => n.event?.key || n.device_key;

function place(n) {
  const key = keyOf(n);
  if (!key) return n.site ? siteLink(n.site) : n.from_query && link('topics', n.topic);
  return n.from_query && n.event
    ? link('topics', n.topic, key, { tab: 'table', key })
    : link('devices', key, n.device ? `${n.device} (${siteName(n.site)})` : keyText(key, n.site));
}

function values(n) {
  if (n.event_unreadable) return `Its ${n.device_key ? '' : 'device and '}values cannot be read now`;
  const fields = [...((n.event?.value && fieldsOf(n.event.value)) || [])].filter(
    ([name, { value }]) => typeof value !== 'object' && !['alarm', 'window_start_ms', 'final'].includes(name),
  );
  return fields
    .slice(0, valuesMax)
    .map(([name, { value, text }]) => `${fieldOf(name).title} ${shown(name, value, text).slice(0, 60)}`)
    .join(', ');
}

// Those that the building's name has not said already.
const placeLabels = ({ labels, site }) =>
  labelText(Object.fromEntries(Object.entries(labels).filter(([, value]) => value !== siteName(site))));

const repeats = (n) => n.count > 1 && `Raised ${count(n.count)} times`;
const taken = (n) => n.taken_by && `Taken by ${n.taken_by}${n.taken_note && `: ${n.taken_note}`}`;
const sentences = (...parts) => parts.filter(Boolean).join(' · ');

function ending(n) {
  if (!n.still_on) return 'It is off now. It has kept returning, so it ends once it has stayed off for some minutes.';
  if (!n.from_query && / (above|below) /.test(n.title))
    return 'It ends when the value is well within the limit, or has been just within it for an hour.';
  return `It ends when the ${n.from_query ? 'query' : 'device'} says that it is over.`;
}

// On a building's page, `devices` are its devices. They name an alarm's device even where its event may not be read.
function alarm(n, data, context, devices) {
  const device = devices?.find((d) => d.alarms.some(({ id }) => id === n.id)),
    acting = data.acts && n.site;
  const where = device ? link('devices', device.key, devicePlace(device)) : (keyOf(n) || !devices) && place(n);
  const named = where?.textContent ?? '';
  return h(
    'li',
    { 'data-key': n.id, class: n.urgent ? 'urgent' : 'ordinary' },
    classMark(n),
    h(
      'p',
      {},
      h('b', {}, plainCondition(n.title)),
      where && ' at ',
      where,
      h(
        'span',
        { class: 'remedy' },
        sentences(devices ? `Since ${time.date(n.since_ms)}` : placeLabels(n), !device && values(n), repeats(n)),
      ),
      n.doubts.length > 0 && h('span', { class: 'remedy' }, n.doubts.join(' ')),
      n.mutes.map((mute) => h('span', { class: 'remedy' }, status('warning', muteSentence(mute)))),
      (n.taken_by || n.urgent) && h('strong', { class: 'taker' }, taken(n) || 'Nobody has taken it yet.'),
      n.urgent && h('span', { class: 'remedy' }, n.action),
      n.ends_itself
        ? (acting || !n.still_on) && h('span', { class: 'remedy' }, ending(n))
        : !acting &&
            h(
              'span',
              { class: 'remedy' },
              'It stays until ',
              data.role === 'viewer' ? 'somebody takes it.' : h('code', {}, `edgelog alert ack ${n.id}`),
            ),
      acting &&
        h(
          'span',
          { class: 'buttons' },
          acts.take(n, named, context),
          n.taken_by && !n.still_on && acts.acknowledge(n, named, context),
          !n.urgent && acts.muteAlarm(n, named, context),
        ),
    ),
    h('span', { class: 'since', title: time.full(n.since_ms) }, `for ${duration(data.now_ms - n.since_ms)}`),
  );
}

// `data` is an answer of loadAlarms().
export const alarmList = (data, context, site, devices) =>
  data.matching > 0 &&
  h(
    'ul',
    { class: 'alerts alarms', 'aria-label': 'Open alarms' },
    data.alarms.map((n) => alarm(n, data, context, devices)),
    data.matching > data.alarms.length &&
      h(
        'li',
        {},
        h('span', {}),
        h(
          'p',
          {},
          h(
            'a',
            { href: `#/alerts?${new URLSearchParams({ show: 'open', ...(site && { site }) })}` },
            `And ${plural(data.matching - data.alarms.length, 'more alarm')}`,
          ),
        ),
      ),
  );

const endings = { ack: 'Acknowledged', repeat: 'Repeated', rule: 'Rule changed' };
// A fault that is gone stays open for some minutes, in case it returns.
function state(n) {
  if (!n.open || n.ended_ms) return status('ok', n.open ? 'Over for now' : (endings[n.ended_by] ?? 'Over'));
  return status(classes[n.class][0], n.taken_by ? 'Taken' : classes[n.class][1]);
}
const detail = (n) =>
  n.kind === 'alarm'
    ? [
        keyOf(n) && place(n),
        keyOf(n) && ' ',
        h(
          'span',
          { class: 'muted' },
          sentences(values(n), repeats(n), taken(n), ...n.doubts, n.acknowledged_by && `By ${n.acknowledged_by}`, n.note),
        ),
      ]
    : withCode(sentences(n.subject !== n.site && n.subject, n.kind === 'muted' ? plainCondition(n.note) : n.note));

const filters = { all: 'All', open: 'Open', alarms: 'Alarms', faults: 'Faults' };
const columns = (now) => [
  { name: 'What', narrow: 'main', cell: (n) => plainCondition(n.title).replace(/^1 (\w)/, (_, first) => first.toUpperCase()) },
  { name: 'State', narrow: 'side', cell: state },
  {
    name: 'Site',
    narrow: 'wide',
    cell: (n) =>
      n.site && [siteLink(n.site), ' ', h('span', { class: 'muted' }, n.labels.address !== siteName(n.site) && n.labels.address)],
  },
  { name: 'Detail', narrow: 'wide', cell: detail },
  { name: 'Began', num: true, cell: (n) => siteTime(n.site, n.since_ms, time.moment) },
  { name: 'Lasted', num: true, cell: (n) => duration((n.ended_ms ?? now) - n.since_ms) },
];

// A message about several buildings leads here, so the open alarms and their buttons stand above the history.
export async function load({ query }, api) {
  const data = await withValues(api, 'alerts', { ...query, limit: 100 });
  const withCards = data.counts.open > 0 && query.show !== 'faults' && !query.cursor && !query.text;
  // A fault enters the history only once it has lasted.
  const present = query.site
    ? api(`sites/${encodeURIComponent(query.site)}`).catch((error) => (error.status === 404 ? {} : Promise.reject(error)))
    : loadOverview(api);
  return {
    ...data,
    faults: (await present).faults ?? [],
    open: withCards
      ? await loadAlarms(api, { ...(query.site && { site: query.site }), limit: query.show === 'open' ? 100 : 10 })
      : { matching: 0 },
  };
}

export function render(data, context) {
  const { query } = context.route,
    { site } = query,
    key = (n) => n.id ?? JSON.stringify([n.kind, n.subject, n.note, n.since_ms]);
  const readPage = async (api, page) => {
    const { alerts, next } = await withValues(api, 'alerts', { ...query, ...page });
    return { rows: alerts, next };
  };
  return h(
    'div',
    {},
    site && h('p', { class: 'up' }, h('a', { href: '#/alerts' }, 'Alerts'), ' / ', siteLink(site)),
    h('h1', {}, site ? `Alerts of ${siteName(site)}` : 'Alerts'),
    h(
      'p',
      { class: 'lead', role: 'status' },
      data.values_error && status('warning', `Some devices are missing: ${data.values_error}`),
    ),
    h('div', {}, alarmList(data.open, context, site)),
    h('div', {}, query.show !== 'alarms' && !query.cursor && !query.text && faultList(data.faults, data)),
    listBody(data, context, {
      title: 'Alerts',
      rows: data.alerts,
      filters,
      columns: columns(data.now_ms),
      key,
      search: 'Title, device, site or label',
      none: data.faults.length
        ? 'The history is empty. A fault enters it once it has lasted some minutes.'
        : 'No alarm or fault in the last 90 days.',
      sources: ['watcher'],
      sheet: data.alerts.length > 0 && listDownload(site ? `alerts-${site}` : 'alerts', readPage, context.redraw),
    }),
    commands(
      `edgelog alert list --show all${site ? ` --site ${word(site)}` : ''}`,
      `edgelog alert mute ${site ? word(site) : 'SITE'} --for 4h --why TEXT`,
    ),
  );
}
