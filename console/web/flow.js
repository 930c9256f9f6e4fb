// The flow: sites, topics, queries, services, connectors and the lake, with what has a fault and what may be stale.
import { withCode } from './faults.js';
import { layOut } from './flow_layout.js';
import { isDown, none } from './sources.js';
import { commands, count, duration, field, h, label, link, links, plural, rate, status, word } from './ui.js';

export const load = (_, api) => api('flow');

const isFolded = (part) => part.topics.length > 1;
const nameOf = (part) => (isFolded(part) ? plural(part.topics.length, 'topic') : part.kind === 'sites' ? 'Sites' : part.name);
const titleOf = (part) => (isFolded(part) || part.kind === 'sites' ? nameOf(part) : `${part.kind} ${part.name}`);
const capitalised = (text) => text[0].toUpperCase() + text.slice(1);
const byId = (flow) => new Map(flow.parts.map((part) => [part.id, part]));
const firstOf = (names) => names.slice(0, 5).join(', ') + (names.length > 5 ? ` and ${count(names.length - 5)} more` : '');

function linkTo(part, text) {
  const page = (view) => h('a', { href: `#/${view}` }, text);
  if (part.kind === 'sites' || part.kind === 'lake') return page(part.kind);
  if (part.kind === 'topic') return isFolded(part) ? page('topics') : link('topics', part.name, text);
  if (part.kind === 'service') return part.group ? link('groups', part.group, text) : text;
  return link(part.kind === 'query' ? 'queries' : 'connectors', '', text, { text: part.name });
}

const states = {
  fault: ['critical', 'Fault'],
  stale: ['warning', 'May be stale'],
  warning: ['warning', 'Warning'],
};

// For the pages of topics: who writes one, and whether it may be stale.
export function writersOf(flow, topic) {
  const parts = byId(flow);
  const part = flow.parts.find((one) => one.topics.includes(topic));
  if (!part?.from.length) return h('span', { class: 'muted' }, 'Unknown');
  const writers = part.from.map((id, i) => [i > 0 && ', ', linkTo(parts.get(id), titleOf(parts.get(id)))]);
  return [...writers, part.state === 'stale' && h('div', {}, status(...states.stale))];
}

function lagOf({ kind, lag, lag_ms }) {
  if (lag === null) return '';
  return `${kind === 'sites' ? 'Backlog' : 'Lag'} ${count(lag)}${lag_ms >= 10_000 ? `, ${duration(lag_ms)}` : ''}`;
}

function card({ part, x, y, width, height }, parts) {
  const detail = isFolded(part) ? firstOf(part.topics) : isDown() && part.kind === 'sites' ? 'Not known' : part.detail;
  const named = (ids) => firstOf(ids.map((id) => titleOf(parts.get(id))));
  const box = document.createElementNS('http://www.w3.org/2000/svg', 'foreignObject');
  for (const [name, value] of Object.entries({ x, y, width, height, 'data-key': part.id })) box.setAttribute(name, value);
  box.append(
    h(
      'div',
      { class: `part ${part.kind} ${part.state}` },
      h(
        'div',
        { class: 'top' },
        part.state in states ? status(...states[part.state]) : h('span', {}, part.kind === 'sites' ? 'Agents' : label(part.kind)),
        part.events_per_s !== null && h('span', {}, rate(part.events_per_s)),
      ),
      h('div', { class: 'name', title: titleOf(part) }, linkTo(part, nameOf(part))),
      h(
        'div',
        { title: detail },
        [part.state in states && part.kind !== 'sites' && label(part.kind), detail].filter(Boolean).join(', '),
      ),
      h('div', {}, lagOf(part)),
      part.to.length > 0 && h('span', { class: 'hidden' }, `Feeds ${named(part.to)}.`),
    ),
  );
  return box;
}

function drawing(shown, parts) {
  const { width, height, boxes, edges } = layOut(shown, document.getElementById('main').clientWidth - 48);
  const isStale = ({ from }) => from.state === 'fault' || from.state === 'stale';
  // A halo interrupts the sites' trunk where another edge crosses it, so that the two do not seem to join.
  const [ofSites, others] = [true, false].map((wanted) => edges.filter(({ from }) => (from.kind === 'sites') === wanted));
  const line = (edge) => {
    const kind = [isStale(edge) && 'stale', edge.to.lookups.includes(edge.from.id) && 'lookup'].filter(Boolean).join(' ');
    return [h('path', { class: `edge ${kind}`, d: edge.path }), h('path', { class: `head ${kind}`, d: edge.head })];
  };
  return h(
    'div',
    { class: 'flow', role: 'region', 'aria-label': 'Flow', tabindex: '0' },
    h(
      'svg',
      { width, height },
      ofSites.map(line),
      others.filter(({ from }) => from.column === 0).map(({ path }) => h('path', { class: 'halo', d: path })),
      others.toSorted((a, b) => isStale(a) - isStale(b)).map(line),
      boxes.map((box) => card(box, parts)),
    ),
  );
}

function problem(part, flow) {
  const stale = flow.parts.filter((one) => one.stale_behind.includes(part.id)).map(titleOf);
  return h(
    'li',
    { 'data-key': part.id },
    status(part.state === 'fault' ? 'critical' : 'warning', linkTo(part, capitalised(titleOf(part)))),
    h('span', {}, withCode(part.reason)),
    stale.length > 0 && h('span', { class: 'muted' }, `May be stale: ${firstOf(stale)}`),
  );
}

function problems(flow) {
  const shownMax = 10;
  const all = flow.parts.filter((part) => part.reason).toSorted((a, b) => (b.state === 'fault') - (a.state === 'fault'));
  if (all.length + flow.silent_workers.length === 0) return h('p', { class: 'lead' }, none('No part has a fault.'));
  return h(
    'ul',
    { class: 'causes' },
    all.slice(0, shownMax).map((part) => problem(part, flow)),
    all.length > shownMax && h('li', { class: 'muted' }, `And ${count(all.length - shownMax)} more, which are marked below.`),
    flow.silent_workers.map((worker) => h('li', {}, status('warning', `No status from ${worker}`))),
  );
}

// The parts with the text in their names, what feeds them, and what they feed.
function matching(flow, parts, text) {
  const wanted = text.toLowerCase();
  const found = flow.parts.filter((part) => [part.name, ...part.topics].some((name) => name.toLowerCase().includes(wanted)));
  const reached = (direction) => {
    const ids = new Set(found.map((part) => part.id));
    for (const id of ids) for (const next of parts.get(id)[direction]) ids.add(next);
    return [...ids];
  };
  const kept = new Set([...reached('from'), ...reached('to')]);
  return flow.parts.filter((part) => kept.has(part.id));
}

function notes({ unconnected_topics: topics, omitted }) {
  const shownMax = 10;
  return [
    topics.length > 0 &&
      h(
        'p',
        { class: 'pages' },
        h(
          'span',
          {},
          `No known part writes or reads ${plural(topics.length, 'topic')}: `,
          links('topics', topics.slice(0, shownMax)),
          topics.length > shownMax && ` and ${count(topics.length - shownMax)} more`,
        ),
      ),
    omitted > 0 && h('p', { class: 'pages' }, `${plural(omitted, 'more part')} left out. The page of groups lists all.`),
  ];
}

export function render(flow, { route: { query }, set }) {
  const parts = byId(flow);
  const shown = query.text ? matching(flow, parts, query.text) : flow.parts;
  const undeclared = shown.find((part) => part.kind === 'service' && part.to.length === 0);
  const empty = none(query.text ? 'Nothing matches.' : 'No site, connector, query or consumer has appeared yet.', 'workers');
  return h(
    'div',
    {},
    h('h1', {}, 'Flow'),
    problems(flow),
    h(
      'div',
      { class: 'tools' },
      field('search', 'Name', query.text, 'Search', (text) => set({ text })),
    ),
    shown.length > 0 ? drawing(shown, parts) : h('p', { class: 'note' }, empty),
    notes(flow),
    commands('edgelog flow', ...(undeclared ? [`edgelog group set ${word(undeclared.name)} --writes TOPIC`] : [])),
  );
}
