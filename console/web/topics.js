// The list of topics, and one topic with its tabs.
import * as entries from './entries.js';
import * as events from './events.js';
import { writersOf } from './flow.js';
import { list, loader } from './list.js';
import { instantsOf } from './period.js';
import * as series from './series.js';
import { stateMark } from './sources.js';
import { commands, count, duration, facts, h, heading, link, links, plural, rate, size, status, table, useZone } from './ui.js';

const retention = (t) =>
  t.cleanup === 'compact' ? 'Compacted' : t.cleanup && t.retention_ms === null ? 'Unlimited' : duration(t.retention_ms);
const consumers = (t) => (t.groups.length ? links('groups', t.groups) : stateMark('ok', 'None'));
function replicas(t) {
  if (t.offline) return status('critical', `${count(t.offline)} offline`);
  return t.under_replicated ? status('warning', `${count(t.under_replicated)} under-replicated`) : count(t.replicas);
}

const bucket = (t) =>
  t.tiered_bytes === null
    ? []
    : [
        ['In the bucket', `${size(t.tiered_bytes)}, stored as ${size(t.tiered_stored_bytes)}`],
        ['Not uploaded', t.not_uploaded_bytes ? `${size(t.not_uploaded_bytes)}, for ${duration(t.not_uploaded_ms)}` : 'Nothing'],
      ];

const filters = { events: 'Topics', attention: 'Problems', all: 'Include internal' };
const columns = [
  { id: 'name', name: 'Topic', sort: true, narrow: 'main', cell: (t) => link('topics', t.name) },
  { id: 'rate', name: 'Rate', num: true, sort: true, narrow: 'side', cell: (t) => rate(t.events_per_s) },
  { id: 'bytes', name: 'Size', num: true, sort: true, cell: (t) => size(t.bytes) },
  { id: 'events', name: 'Events', num: true, sort: true, narrow: 'hide', cell: (t) => count(t.events) },
  { id: 'retention', name: 'Retention', num: true, sort: true, cell: retention },
  { id: 'partitions', name: 'Partitions', num: true, sort: true, narrow: 'hide', cell: (t) => count(t.partitions) },
  { name: 'Replicas', num: true, cell: replicas },
  { name: 'Consumers', narrow: 'wide', cell: consumers },
];

function inSync(p) {
  const missing = p.replicas.filter((node) => !p.in_sync.includes(node));
  return missing.length ? status('warning', `Node ${missing.join(', ')} out of sync`) : p.replicas.join(', ');
}

const partitions = {
  load: async () => ({}),
  render: (topic) =>
    table({
      caption: 'Partitions',
      rows: topic.partition_list,
      key: (p) => p.partition,
      columns: [
        { name: 'Partition', narrow: 'main', cell: (p) => p.partition },
        { name: 'Leader', narrow: 'side', cell: (p) => (p.end === null ? status('critical', 'No leader') : `Node ${p.leader}`) },
        { name: 'Replicas', cell: inSync },
        { name: 'Size', num: true, cell: (p) => size(p.bytes) },
        { name: 'Start offset', num: true, narrow: 'hide', cell: (p) => count(p.start) },
        { name: 'End offset', num: true, cell: (p) => count(p.end) },
      ],
    }),
};

// A duration or size is also given as people read it.
function setting({ name, value }) {
  const format = name.endsWith('.ms') ? duration : name.endsWith('.bytes') && size;
  if (!format || !/^\d{4,}$|^-1$/.test(value)) return value;
  const unlimited = value === '-1' || Number(value) > Number.MAX_SAFE_INTEGER;
  return [value, ' ', h('span', { class: 'muted' }, `(${unlimited ? 'unlimited' : format(Number(value))})`)];
}

const settings = {
  load: (_, api) => api('settings'),
  render: (topic) =>
    h(
      'div',
      {},
      table({
        caption: 'Settings',
        rows: topic.settings?.toSorted((a, b) => b.overridden - a.overridden) ?? [],
        key: (s) => s.name,
        empty: topic.failure,
        columns: [
          { name: 'Setting', narrow: 'main', cell: (s) => h('code', {}, s.name) },
          { name: 'Value', narrow: 'side', cell: setting },
          { name: 'Source', narrow: 'hide', cell: (s) => (s.overridden ? 'Topic' : h('span', { class: 'muted' }, 'Default')) },
        ],
      }),
      commands(`edgelog topic set ${topic.name} --retention 30d`),
    ),
};

const tabs = new Map([
  ['events', ['Events', events]],
  ['table', ['Table', entries]],
  ['chart', ['Chart', series]],
  ['partitions', ['Partitions', partitions]],
  ['settings', ['Settings', settings]],
]);

// People read door entries as a table, unless the address has a filter that only the raw events have.
function tabOf({ name, query }) {
  if (tabs.has(query.tab)) return query.tab;
  return /(^|[._-])doors?($|[._-])/i.test(name) && !['from', 'follow', 'partition'].some((filter) => query[filter])
    ? 'table'
    : 'events';
}

// Viewers may not see the flow, which knows who writes a topic.
const withFlow = async (data, api) => (isViewer(data) ? data : { ...data, flow: await api('flow') });

// A tab that fails, such as for a token that may not read events, leaves the rest of the page standing.
export async function load(route, api) {
  if (!route.name) return withFlow(await loader('name')(route, api), api);
  const data = await api(`topics/${encodeURIComponent(route.name)}`, { key: route.query.key });
  useZone(data.zone);
  const part = (name, query) => api(`topics/${encodeURIComponent(route.name)}/${name}`, query);
  const failed = (error) => ({ failure: error.message, again_ms: error.status === 429 ? 300 : undefined });
  const loads = [withFlow(data, api), tabs.get(tabOf(route))[1].load(route, part).catch(failed)];
  return Object.assign({}, ...(await Promise.all(loads)));
}

const isViewer = ({ role }) => ['viewer', 'caretaker'].includes(role);

function details(t, context) {
  const selected = tabOf(context.route),
    path = `#/topics/${encodeURIComponent(t.name)}`;
  const { key, text } = context.route.query,
    instants = instantsOf(context.route.query);
  const tab = ([id, [name]]) =>
    h(
      'a',
      {
        href: `${path}?${new URLSearchParams({ tab: id, ...(key && { key }), ...(text && { text }), ...instants })}`,
        'aria-current': id === selected && 'page',
      },
      name,
    );
  const viewer = isViewer(t); // Sizes and partitions concern all sites.
  return h(
    'div',
    {},
    heading('topics', 'Topics', t.name),
    facts(
      viewer
        ? [['Retention', retention(t)]]
        : [
            ['Rate', rate(t.events_per_s)],
            ['Size', size(t.bytes)],
            ...bucket(t),
            ['Events', count(t.events)],
            ['Retention', retention(t)],
            ['Partitions', count(t.partitions)],
            ['Replicas', replicas(t)],
            !t.internal && ['Written by', writersOf(t.flow, t.name)],
            ['Consumers', consumers(t)],
          ],
    ),
    h(
      'nav',
      { class: 'tabs', 'aria-label': 'Topic' },
      [...tabs].filter(([id]) => !viewer || !['partitions', 'settings'].includes(id)).map(tab),
    ),
    h('div', { 'data-key': selected }, tabs.get(selected)[1].render(t, context)),
  );
}

export function faultsOfFlow({ parts }) {
  const faults = parts.filter((part) => part.state === 'fault').length;
  return faults > 0 && status('critical', h('a', { href: '#/flow' }, `${plural(faults, 'fault')} in the flow`));
}

export const render = (data, context) =>
  context.route.name
    ? details(data, context)
    : isViewer(data)
      ? list(data, context, {
          title: 'Topics',
          filters: { events: 'Topics' },
          none: 'You may read no topic.',
          columns: columns.filter((c) => ['name', 'retention'].includes(c.id)),
        })
      : list(data, context, {
          title: 'Topics',
          filters,
          columns: columns.toSpliced(-1, 0, {
            name: 'Written by',
            narrow: 'wide',
            cell: (t) => !t.internal && writersOf(data.flow, t.name),
          }),
          more: faultsOfFlow(data.flow),
          none: ['No topics yet: ', h('code', {}, 'edgelog topic create NAME')],
        });
