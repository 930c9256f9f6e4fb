// Devices: the list of all, the table on a site's page, and one device with its chart and its events.
import * as acts from './acts.js';
import { alarmList, loadAlarms } from './alerts.js';
import * as detectors from './detectors.js';
import { alarming, alarmMark, deviceState, ownState, valueAge } from './device_state.js';
import { downloadWithTimes } from './download.js';
import * as entries from './entries.js';
import { doorRules, limitLines, limitList } from './limits.js';
import { listBody } from './list.js';
import * as logbook from './logbook.js';
import { addQuietMeters, idOf, liveMeters } from './meters.js';
import { muteList } from './mutes.js';
import { instantsOf } from './period.js';
import { beside } from './rooms.js';
import * as sent from './sent.js';
import * as series from './series.js';
import { siteTime } from './site_time.js';
import { isDown } from './sources.js';
import { chartLink } from './thermometers.js';
import { keyText, siteName } from './names.js';
import { ago, commands, duration, facts, h, link, number, status, time, timeNote, useZone, word } from './ui.js';
import * as use from './use.js';
import { chartable, devicePlace, deviceTitle, fieldOf, isDoor, isMinor, presentValues, shown } from './values.js';

const valuesMax = 6;
const meanings = {
  learning: 'Its rhythm is known after a day and ten events. Until then it may be quiet for at least a day.',
  site_away: 'Its site is offline, behind or cannot hear its devices, so nothing is known about it now.',
  site_silent: 'All devices of its site fell silent together. Check their hub.',
  offline: 'Its hub, or its own last will, says that it is not connected.',
  silent: 'It has been quiet for longer than its rhythm allows, while its site was delivering.',
};
const limit = (d) => (d.exempt ? 'Exempt' : d.silent_after_ms && duration(d.silent_after_ms));
function battery(d) {
  const percent = d.battery_percent === null ? '' : `${number(d.battery_percent)} %`;
  return d.battery_low ? status('warning', percent ? `Low, ${percent}` : 'Low') : percent;
}

const ordered = (d, values = presentValues(d)) =>
  values.toSorted((a, b) => alarming(d, b) - alarming(d, a) || isMinor(a) - isMinor(b));

function reading(d, v, now) {
  const name =
    v.field === 'event'
      ? ['Last event, ', v.time_uncertain ? 'time uncertain' : siteTime(d.site, v.event_ms)]
      : [v.name.slice(0, -v.field.length).replaceAll('/', ' ') + fieldOf(v.field).title, valueAge(d, v, now)];
  const text = shown(v.field, v.value, v.text).slice(0, 60);
  const parts = [h('span', { class: 'muted' }, name), ' ', alarming(d, v) ? alarmMark(d, v, text) : text];
  return h('li', {}, chartable(v.value) ? link('devices', d.key, parts, { tab: 'chart', field: v.name }) : parts);
}

function readings(d, now) {
  const main = ordered(d).filter((v) => alarming(d, v) || !isMinor(v));
  const first = (main.length ? main : ordered(d)).slice(0, valuesMax);
  return (
    first.length > 0 &&
    h(
      'ul',
      { class: 'readings' },
      first.map((v) => reading(d, v, now)),
    )
  );
}

function nameCell(d, ofOneSite) {
  const key = ofOneSite ? d.name : keyText(d.key, d.site),
    named = deviceTitle(d) !== d.name;
  const more = [d.room, named && key].filter(Boolean).join(' · ');
  return [link('devices', d.key, named ? deviceTitle(d) : key), more && h('span', { class: 'muted' }, ' ', more)];
}

const filters = {
  all: 'All',
  attention: 'Problems',
  silent: 'Silent',
  battery: 'Low battery',
  detectors: 'Detectors',
  learning: 'Learning',
  site_silent: 'Site silent',
  site_away: 'Site away',
};
const columns = (now, ofOneSite) => [
  { id: 'name', name: 'Device', sort: true, narrow: 'main', cell: (d) => nameCell(d, ofOneSite) },
  { id: 'urgency', name: 'State', sort: true, descending: true, narrow: 'side', cell: deviceState },
  { name: 'Latest values', narrow: 'wide', cell: (d) => readings(d, now) },
  { id: 'battery', name: 'Battery', num: true, sort: true, ascending: true, cell: battery },
  { id: 'seen', name: 'Last event', num: true, sort: true, cell: (d) => ago(d.last_ms, now) },
  { name: 'Silent after', num: true, cell: limit },
];

const selection = ({ show, text, sort = '-urgency' }, site) => ({ show, text, sort, site });

export async function loadList(query, site, api) {
  const wanted = selection(query, site);
  return { ...(await api('devices', { ...wanted, cursor: query.cursor, values: 1 })), sort: wanted.sort };
}

// The banner tells of a stopped watcher.
function troubleLine({ trouble, values_error, down }) {
  const text = (!down.watcher && trouble) || (values_error && `Some values are missing: ${values_error}`);
  return h('p', { class: 'lead', role: 'status' }, text && status('warning', text));
}

// Filters that would show nothing are left out, unless they are the usual ones.
export function deviceTable(data, context, site) {
  const {
    route: { query },
    redraw,
  } = context;
  const useful = Object.entries(filters).filter(([id], i) => i < 5 || data.counts[id] > 0 || id === query.show);
  const none = data.watched
    ? 'No device has sent an event yet.'
    : ['Devices are listed by ', h('code', {}, 'edgelog watch'), ', which has not run yet.'];
  const fetchSheet = async (api) => [(await api('devices/csv', selection(query, site))).csv];
  return h(
    'div',
    {},
    troubleLine(data),
    listBody(data, context, {
      title: 'Devices',
      rows: data.devices,
      filters: Object.fromEntries(useful),
      key: (d) => d.key,
      none,
      columns: (query.show === 'detectors' ? detectors.columns : columns)(data.now_ms, site, { state: deviceState, nameCell }),
      sources: data.watched ? ['watcher'] : [],
      sheet: downloadWithTimes(site ? `devices-${site}` : 'devices', fetchSheet, redraw),
    }),
    detectors.idleRules(data),
  );
}

const tabs = new Map([
  ['logbook', ['Logbook', logbook]],
  ['use', ['Use', { render: use.renderTab }]],
  ['chart', ['Chart', series]],
  ['table', ['Events', entries]],
  ['commands', ['Commands', sent]],
]);

// A meter or thermometer that was only imported is no device, but has a page.
async function goToImported(key, api) {
  const site = key.split('/')[0],
    { meters = [], thermometers = [] } = await api(`meters/${encodeURIComponent(site)}`).catch(() => ({}));
  const meter = meters.find((m) => m.key === key),
    thermometer = thermometers.find((one) => one.key === key);
  if (meter) location.replace(link('use', site, '', { meter: idOf(meter) }).href);
  else if (thermometer) location.replace(chartLink(thermometer, '').href);
}

// The route gives at most 500 alarms, the dangers first.
async function alarmsOf(device, api) {
  if (!device.alarms.length) return { matching: 0 };
  const open = await loadAlarms(api, { site: device.site, text: device.key, limit: 500 }),
    alarms = open.alarms.filter((alarm) => device.alarms.some(({ id }) => id === alarm.id));
  return { ...open, alarms, matching: alarms.length };
}

// A device's older events may be in topics that have none of its latest values.
async function topicsOf(device, api) {
  const { topics } = await api('topics', { limit: 500 }),
    own = device.values.map((v) => v.topic).sort();
  return [...new Set([...own, ...topics.map(({ name }) => name)])];
}

export const title = ({ device }) => device && devicePlace(device);

export async function load(route, api) {
  if (!route.name) return loadList(route.query, route.query.site, api);
  const data = await api('devices', { key: route.name, values: 1 }),
    [device] = data.devices;
  if (!device) await goToImported(route.name, api);
  if (!device) throw Object.assign(new Error(data.trouble || `"${route.name}" is not among the devices.`), { status: 404 });
  useZone(data.zone);
  data.open = await alarmsOf(device, api);
  const numbers = ordered(device, device.values).filter((v) => chartable(v.value));
  await addQuietMeters(device, api);
  const lastEvent = device.values.findLast((v) => v.field === 'event');
  const usual = isDoor(device)
    ? 'logbook'
    : liveMeters(device).length && !route.query.field
      ? 'use'
      : lastEvent || numbers.every(isMinor)
        ? 'table'
        : 'chart';
  const tab = tabs.has(route.query.tab) ? route.query.tab : usual;
  if (tab === 'use') return { ...data, device, tab, name: device.topic };
  if (tab === 'logbook') {
    const read = await logbook.load(route.query, api, device.site, device.key);
    return { ...data, ...read, device, tab, name: device.topic };
  }
  const value = numbers.find((v) => v.name === route.query.field) ?? numbers[0];
  // A device may send under several keys and to several topics. A chart shows one key, and a table one topic.
  const topics = tab === 'table' ? await topicsOf(device, api) : [];
  const topic = (tab === 'chart' ? value?.topic : (route.query.topic ?? lastEvent?.topic)) ?? device.topic;
  const key = tab === 'chart' ? (value?.key ?? device.last_key) : device.key;
  const part = (name, query) => api(`topics/${encodeURIComponent(topic)}/${name}`, query);
  const failed = (error) => ({ failure: error.message, again_ms: error.status === 429 ? 300 : undefined });
  const query =
    tab === 'chart'
      ? { ...route.query, field: value && [undefined, value.name].includes(route.query.field) ? value.field : route.query.field }
      : route.query;
  const latest = value?.field === query.field ? value : undefined,
    setpoint = latest && beside(device, latest, 'setpoint_c');
  const loading =
    tab === 'commands'
      ? sent.load(api, device.key)
      : tabs.get(tab)[1].load({ name: topic, query }, part, key, { latest, setpoint });
  const loaded = await loading.catch(failed);
  const chosen_field = route.query.field ?? value?.name;
  return {
    ...data,
    ...loaded,
    device,
    tab,
    name: topic,
    device_topics: topics,
    chosen_field,
    more_fields: numbers.map((v) => v.name),
    limit_lines: limitLines(data, { name: chosen_field, field: query.field }),
  };
}

// Each field stands with the other fields of its own event, under that event's time.
function rawFields(d) {
  const events = Map.groupBy(
    d.values.toSorted((a, b) => b.event_ms - a.event_ms),
    (v) => `${v.event_ms} ${v.key}`,
  );
  const caption = (v) => [time.moment(v.event_ms), v.key, timeNote(v)].filter(Boolean).join(' · ');
  return h(
    'details',
    { class: 'raw' },
    h('summary', {}, 'Raw fields of the latest events'),
    [...events.values()].map((values) =>
      h('div', {}, h('h2', {}, caption(values[0])), facts(values.map((v) => [v.field, v.text]))),
    ),
  );
}

const tilesMax = 12;
const isInLogbook = (d, v) => isDoor(d) && ['open', 'event'].includes(v.field);
const tiles = (d) =>
  ordered(d)
    .filter((v) => !isInLogbook(d, v) && (alarming(d, v) || !isMinor(v)))
    .slice(0, tilesMax);

function position(d) {
  const open = presentValues(d).find((v) => v.field === 'open' && typeof v.value === 'boolean');
  const when = open?.time_uncertain ? 'at an uncertain time' : `on ${time.date(open?.event_ms)}`;
  return open && ['Reported ', h('b', {}, open.value ? 'open' : 'closed'), ` ${when}`];
}

function details(data, context) {
  const d = data.device,
    instants = instantsOf(context.route.query),
    tab = ([id, [name]]) =>
      Object.assign(link('devices', d.key, name, { tab: id, ...instants }), { ariaCurrent: id === data.tab ? 'page' : null });
  const isJustAlarmed = d.alarms.length > 0 && d.state === 'ok'; // Its cards say that.
  const offered = { commands: data.has_commands, use: liveMeters(d).length > 0, logbook: isDoor(d) || data.tab === 'logbook' };
  return h(
    'div',
    {},
    h(
      'p',
      { class: 'up' },
      h('a', { href: '#/devices' }, 'Devices'),
      ' / ',
      link('sites', d.site, siteName(d.site)),
      d.room && ` / ${d.room}`,
    ),
    h('h1', {}, deviceTitle(d)),
    h(
      'p',
      { class: 'lead' },
      (d.state !== 'learning' || d.values.some((v) => v.missing || (v.beyond && !d.alarms.length)) || isDown('watcher')) &&
        !isJustAlarmed &&
        ownState(d.alarms.length ? { ...d, alarms: [], values: d.values.filter((v) => v.missing) } : d),
      d.state !== 'learning' && meanings[d.state] && `. ${meanings[d.state]}`,
      !['ok', 'learning'].includes(d.state) && [' It was last heard ', ago(d.last_ms, data.now_ms), '.'],
      d.silent_keys.length > 0 && ` Nothing comes from ${d.silent_keys.join(', ')}.`,
    ),
    troubleLine(data),
    h('div', {}, alarmList(data.open, context, d.site, [d])),
    muteList(d.mutes, data.acts, context, (mute) => !mute.alarm && siteName(d.site)),
    h('p', { class: 'lead' }, position(d)),
    h(
      'ul',
      { class: 'readings large', 'aria-label': 'Latest values' },
      tiles(d).map((v) => reading(d, v, data.now_ms)),
      battery(d) && h('li', {}, h('span', { class: 'muted' }, 'Battery'), ' ', battery(d)),
    ),
    h(
      'p',
      { class: 'buttons compact' },
      data.acts && [
        acts.name(d, data.rooms, context),
        isDoor(d) && doorRules(data, context),
        acts.limit(d, context),
        acts.muteDevice(d, context),
      ],
    ),
    limitList(data, context),
    h('nav', { class: 'tabs', 'aria-label': 'Device' }, [...tabs].filter(([id]) => offered[id] ?? true).map(tab)),
    h('div', { 'data-key': data.tab }, tabs.get(data.tab)[1].render(data, context)),
    facts([
      ['Last heard', ago(d.last_ms, data.now_ms)],
      limit(d) && ['Silent after', limit(d)],
      deviceTitle(d) !== d.name && ['Key', d.key],
      ['Topic', link('topics', data.name)],
      ['State as of', ago(d.row_ms, data.now_ms)],
    ]),
    rawFields(d),
    h('p', { class: 'pages' }, d.state === 'learning' && `This device is new. ${meanings.learning}`),
    commands(
      `edgelog consume ${data.name} --key ${word(d.key)} --last 10`,
      `edgelog device set ${word(d.key)} --interval 10m`,
      `edgelog device forget ${word(d.key)}`,
    ),
  );
}

export const render = (data, context) =>
  context.route.name
    ? details(data, context)
    : h(
        'div',
        {},
        h('h1', {}, context.route.query.site ? `Devices of ${siteName(context.route.query.site)}` : 'Devices'),
        deviceTable(data, context, context.route.query.site),
      );
