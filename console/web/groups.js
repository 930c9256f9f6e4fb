// Consumer groups and their lag, in events and in time.
import { historyChart } from './chart.js';
import { withCode } from './faults.js';
import { list, loader } from './list.js';
import { rowsDownload } from './sheet.js';
import { stateMark } from './sources.js';
import { faultsOfFlow } from './topics.js';
import { commands, count, duration, h, heading, label, link, links, plural, section, status, table, word } from './ui.js';

// The flow says which groups have a fault. It also knows the services whose groups the log has dropped.
export async function load(route, api) {
  const data = await loader('-time_lag')(route, api),
    flow = await api('flow');
  const faults = new Map(
    flow.parts.filter((part) => part.group && part.state === 'fault').map((part) => [part.group, part.reason]),
  );
  if (data.groups) await addFaulty(data, [...faults.keys()].slice(0, faultyMax), route.query, api);
  for (const g of data.groups ?? [data]) g.fault = faults.get(g.name);
  return { ...data, flow };
}

// The console's filter "Problems" goes by the lag alone, and a dead service may have none.
async function addFaulty(data, names, { show, text = '', cursor }, api) {
  for (const name of names.filter((one) => one.toLowerCase().includes(text.toLowerCase()))) {
    const g = data.groups.find((one) => one.name === name) ?? (await api(`groups/${encodeURIComponent(name)}`).catch(() => null));
    if (!g || g.lag_ms > behindMs || g.expired > 0) continue;
    data.counts.attention++;
    if (show === 'attention' && !cursor) data.groups.unshift(g);
  }
}

// A partition without a commit has no place from which to count.
const lag = (g) => (g.uncommitted && g.lag !== null ? `At least ${count(g.lag)}` : count(g.lag));

const faultyMax = 20;
const behindMs = 300_000; // as for the filter "Problems" and the alert
const trends = { growing: ['warning', 'Lag growing'], shrinking: ['ok', 'Catching up'], steady: ['ok', 'Stable'] };
function state(g) {
  if (g.expired) return status('critical', `${count(g.expired)} deleted unread`);
  if (g.state === 'empty') return stateMark(g.fault ? 'critical' : g.lag_ms > behindMs ? 'warning' : 'ok', 'No consumers');
  if (g.state !== 'stable') return status('warning', label(g.state));
  return g.trend === 'steady' && g.lag_ms > behindMs ? status('warning', 'Behind') : stateMark(...trends[g.trend]);
}

const filters = { consumers: 'Groups', attention: 'Problems', empty: 'No consumers', all: 'Include internal' };
const columns = [
  { id: 'name', name: 'Group', sort: true, narrow: 'main', cell: (g) => link('groups', g.name) },
  { name: 'State', narrow: 'side', cell: state },
  { id: 'lag', name: 'Lag', num: true, sort: true, cell: lag },
  { id: 'time_lag', name: 'Time lag', num: true, sort: true, cell: (g) => duration(g.lag_ms) },
  { id: 'members', name: 'Members', num: true, sort: true, cell: (g) => count(g.members) },
  { name: 'Topics', narrow: 'wide', cell: (g) => links('topics', g.topics) },
];

const members = (rows) =>
  table({
    caption: 'Members',
    rows,
    key: (m) => m.member,
    empty: 'No consumers. The group resumes from its committed offsets.',
    columns: [
      { name: 'Member', narrow: 'main', cell: (m) => m.member },
      { name: 'Host', narrow: 'side', cell: (m) => m.host },
      { name: 'Client', cell: (m) => m.client },
      { name: 'Partitions', num: true, cell: (m) => count(m.partitions) },
    ],
  });

const partitions = (rows) =>
  table({
    caption: 'Partitions',
    rows,
    key: (p) => `${p.topic}/${p.partition}`,
    empty: 'No committed offsets.',
    columns: [
      {
        name: 'Partition',
        narrow: 'main',
        cell: (p) => link('topics', p.topic, `${p.topic} ${p.partition}`, { partition: p.partition, from: p.committed ?? 0 }),
      },
      { name: 'Lag', num: true, cell: (p) => count(p.lag) },
      { name: 'Time lag', num: true, cell: (p) => duration(p.lag_ms) },
      { name: 'Committed offset', num: true, cell: (p) => count(p.committed) },
      { name: 'End offset', num: true, cell: (p) => count(p.end) },
      {
        name: 'Member',
        narrow: 'wide',
        cell: (p) => (p.next_member ? `${p.member || 'None'}, moving to ${p.next_member}` : p.member),
      },
    ],
  });

const details = (g, { redraw }) =>
  h(
    'div',
    {},
    heading('groups', 'Consumer groups', g.name),
    h('p', { class: 'lead' }, state(g), g.fault && [': ', withCode(g.fault)]),
    h('p', {}, g.assignor ? `Protocol: ${g.type}. Assignor: ${g.assignor}.` : `Protocol: ${g.type}.`),
    h(
      'div',
      { class: 'charts' },
      historyChart(
        'Lag in events',
        g.history,
        (p) => p.lag,
        (n) => plural(n, 'event'),
        '',
        redraw,
      ),
      historyChart(
        'Time lag in minutes',
        g.history,
        (p) => p.lag_ms / 60_000,
        (minutes) => duration(minutes * 60_000),
        'min',
        redraw,
      ),
    ),
    section(
      'Members',
      members(g.member_list),
      rowsDownload(`members-${g.name}`, `groups/${encodeURIComponent(g.name)}`, (all) => all.member_list, redraw),
    ),
    section('Partitions', partitions(g.partition_list)),
    commands(`edgelog group describe ${word(g.name)}`, `edgelog group seek ${word(g.name)} --to 2h --dry-run`),
  );

export const render = (data, context) =>
  context.route.name
    ? details(data, context)
    : list(data, context, {
        title: 'Consumer groups',
        filters,
        columns,
        more: faultsOfFlow(data.flow),
        none: 'No consumer has joined a group yet.',
      });
