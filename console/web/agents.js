// The agents. One that is offline cannot tell its backlog.
import { alarmList, labelText, loadAlarms } from './alerts.js';
import { deviceTable, loadList } from './devices.js';
import { withCode } from './faults.js';
import { list, loader } from './list.js';
import * as losses from './losses.js';
import { mutedMark } from './mutes.js';
import { siteName } from './names.js';
import { none, stateMark } from './sources.js';
import {
  ago,
  commands,
  count,
  duration,
  facts,
  field,
  h,
  heading,
  label,
  link,
  plural,
  rate,
  section,
  size,
  status,
  table,
  time,
  word,
} from './ui.js';

// A token that may not read events leaves the rest of a site's page standing.
export async function load(route, api) {
  const data = await loader('-urgency')(route, api);
  if (!route.name) return data;
  const open = data.alarms > 0 ? await loadAlarms(api, { site: data.site, limit: 10 }) : { matching: 0 };
  if (!data.site) return { ...data, open, listed: { failure: 'It serves no site.' } };
  return { ...data, open, listed: await loadList(route.query, data.site, api).catch((error) => ({ failure: error.message })) };
}

const levels = { online: 'ok', blocked: 'critical', log_full: 'critical' };
const connection = (a) => stateMark(levels[a.state] ?? 'warning', label(a.state));
const state = (a) =>
  a.health === 'twin'
    ? status('critical', 'Cloned')
    : a.health === 'unwell' && a.state === 'online'
      ? status('critical', 'Trouble')
      : connection(a);
const troubles = (a) =>
  [
    a.health === 'twin' && 'Two machines use this name. Stop the copy and enrol it under a name of its own.',
    a.claim && `Wrong site: ${a.claim}`,
    ...a.problems,
    a.failed_order,
    a.failed_upgrade,
  ].filter(Boolean);
const labels = (a) =>
  Object.entries(a.labels)
    .filter(([, value]) => value)
    .map(([name, value], i) => [
      i > 0 && ', ',
      h('a', { href: `#/agents?${new URLSearchParams({ label: `${name}=${value}` })}` }, `${name}=${value}`),
    ]);
const clock = (a) => stateMark(['ok', 'unknown'].includes(a.clock) ? 'ok' : 'warning', a.clock === 'ok' ? 'OK' : label(a.clock));
const backlog = (a) => (a.backlog === null ? h('span', { class: 'muted' }, 'Unknown') : count(a.backlog));
const oldest = (flow, a) => flow.oldest_ms && duration(a.seen_ms - flow.oldest_ms);
const eta = (a) => (a.stalled ? 'Not draining' : a.eta_ms !== null && duration(a.eta_ms));

const filters = {
  all: 'All',
  attention: 'Problems',
  alarms: 'Alarms',
  offline: 'Offline',
  backlog: 'Backlog',
  lost: 'Lost events',
  clock: 'Wrong clock',
};
const alertsLink = (a, content) => h('a', { href: `#/alerts?${new URLSearchParams({ site: a.site })}` }, content);
const alarms = (a) => [
  a.alarms > 0 &&
    alertsLink(
      a,
      a.dangers.length ? status('critical', `Danger: ${a.dangers.join(', ')}`) : status('warning', plural(a.alarms, 'alarm')),
    ),
  a.muted_until_ms && [' ', mutedMark()],
];
function devices(a) {
  const problems = [
    a.devices_silent && 'All silent',
    a.silent_devices > 0 && `${count(a.silent_devices)} silent`,
    a.low_batteries > 0 && `${count(a.low_batteries)} low on battery`,
  ]
    .filter(Boolean)
    .join(', ');
  return problems
    ? link('agents', a.name, status('warning', problems), { show: 'attention' })
    : a.devices !== null && stateMark('ok', count(a.devices), 'watcher');
}
// A site that keeps up has a few events on their way, which is no backlog worth a figure.
const waiting = (a) =>
  a.state === 'online'
    ? ''
    : [backlog(a), a.backlog > 0 && oldest(a, a) && h('span', { class: 'muted' }, `, ${oldest(a, a)} old`)];

// The columns of figures appear once a row has one.
const columns = (now, rows) =>
  [
    { id: 'name', name: 'Agent', sort: true, narrow: 'main', cell: (a) => link('agents', a.name) },
    rows.some((a) => a.site !== a.name) && {
      name: 'Site',
      cell: (a) => a.site && link('sites', a.site, siteName(a.site, a.labels)),
    },
    rows.some((a) => labelText(a.labels)) && { name: 'Labels', narrow: 'wide', cell: (a) => labelText(a.labels) },
    { name: 'Alarms', cell: alarms },
    { id: 'devices', name: 'Devices', sort: true, descending: true, cell: devices },
    { id: 'urgency', name: 'State', sort: true, descending: true, narrow: 'side', cell: state },
    rows.some((a) => troubles(a).length) && {
      name: 'Problem',
      narrow: 'wide',
      cell: (a) => withCode(troubles(a).join('; ').slice(0, 160)),
    },
    { id: 'seen', name: 'Last seen', num: true, sort: true, cell: (a) => ago(a.last_seen_ms, now) },
    { id: 'backlog', name: 'Backlog', num: true, sort: true, cell: waiting },
    rows.some(eta) && { id: 'eta', name: 'ETA', num: true, sort: true, cell: eta },
    rows.some((a) => a.gaps > 0) && {
      id: 'lost',
      name: 'Lost',
      num: true,
      sort: true,
      cell: (a) => a.gaps > 0 && status('critical', a.lost ? count(a.lost) : 'Unknown'),
    },
    rows.some((a) => !['ok', 'unknown'].includes(a.clock)) && { name: 'Clock', narrow: 'hide', cell: clock },
    { name: 'Version', narrow: 'hide', cell: (a) => a.software },
  ].filter(Boolean);

const streamLevels = { refused: 'critical', full: 'critical', waiting: 'warning' };
const streams = (a) =>
  table({
    caption: 'Streams',
    rows: a.streams,
    key: (s) => s.topic,
    empty: 'No streams.',
    columns: [
      {
        name: 'Topic',
        narrow: 'main',
        cell: (s) =>
          link('topics', s.topic, s.topic, s.topic.startsWith('edgelog.') ? null : { tab: 'table', key: `${a.site}/` }),
      },
      { name: 'State', narrow: 'side', cell: (s) => stateMark(streamLevels[s.state] ?? 'ok', label(s.state)) },
      { name: 'Backlog', num: true, cell: (s) => count(s.backlog) },
      { name: 'Size', num: true, cell: (s) => size(s.bytes) },
      { name: 'Oldest event', num: true, cell: (s) => oldest(s, a) },
      { name: 'Receive rate', num: true, cell: (s) => rate(s.received_per_s) },
      { name: 'Send rate', num: true, cell: (s) => rate(s.sent_per_s) },
    ],
  });

const details = (a, context, { now } = context) =>
  h(
    'div',
    {},
    heading('agents', 'Agents', a.name),
    h(
      'p',
      { class: 'lead' },
      state(a),
      a.state === 'offline' && a.since_ms > 0 && ` since ${time.date(a.since_ms)}`,
      a.reason && [': ', withCode(a.reason)],
      ' · ',
      alertsLink(a, 'History of alerts'),
      a.muted_until_ms && ` · Muted until ${time.date(a.muted_until_ms)}`,
    ),
    h('div', {}, alarmList(a.open, context, a.site)),
    h(
      'ul',
      { class: 'troubles' },
      troubles(a).map((line) => h('li', {}, withCode(line))),
      a.notes.map((n) => h('li', { class: 'muted' }, withCode(`${n.subject}: ${n.text}`))),
    ),
    facts([
      ['Last seen', ago(a.last_seen_ms, now)],
      ['Backlog', backlog(a)],
      oldest(a, a) && ['Oldest event', oldest(a, a)],
      eta(a) && ['ETA', eta(a)],
      ['Receive rate', rate(a.received_per_s)],
      ['Send rate', rate(a.sent_per_s)],
      ['Free disk', size(a.disk_free_bytes)],
      a.written_bytes_per_day > 0 && ['Disk writes', `${size(a.written_bytes_per_day)} a day${a.flash ? ', on flash' : ''}`],
      a.link_bytes_per_s > 0 && ['Link rate', `${size(a.link_bytes_per_s)}/s`],
      Number.isFinite(a.link_round_trip_ms) && ['Round trip', `${a.link_round_trip_ms} ms`],
      ['Clock', clock(a)],
      ['Version', a.software],
      a.upgrade && !a.failed_upgrade && ['Upgrade', a.upgrade],
      ['Gateway', a.gateway],
      a.host ? ['Host', a.host] : ['Health', 'Unknown'],
      a.site && ['Site', link('sites', a.site, siteName(a.site))],
      a.bundle && ['Bundle', `${a.bundle}, version ${a.bundle_version}`],
      labels(a).length > 0 && ['Labels', labels(a)],
    ]),
    section('Devices', a.listed.failure ? h('p', { class: 'muted' }, a.listed.failure) : deviceTable(a.listed, context, a.site)),
    section('Streams at the last heartbeat', streams(a)),
    section(
      'Losses',
      table({
        caption: 'Losses',
        rows: a.losses,
        key: losses.key,
        columns: losses.columns,
        empty: none('No lost events, no dead letters.'),
      }),
    ),
    commands(
      `edgelog agent describe ${a.name}`,
      a.managed ? `sudo edgelog agent logs ${a.name}` : `edgelog device list --site ${word(a.site)}`,
      `edgelog consume edgelog.gaps --key ${a.name}`,
    ),
  );

export const render = (data, context) =>
  context.route.name
    ? details(data, context)
    : list(data, context, {
        title: 'Agents',
        search: 'Name or address',
        filters,
        columns: columns(context.now, data.agents),
        none: 'No agent has connected to a gateway yet.',
        sources: context.route.query.show === 'alarms' || data.down.watcher ? ['watcher'] : [],
        more: field('label', 'Label', context.route.query.label, 'region=north', (text) =>
          context.set({ label: text, cursor: '' }),
        ),
      });
