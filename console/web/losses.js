// Lost events and dead letters, by who reported them and why. Each reason links to its records.
import { list, loader } from './list.js';
import { count, link, status, time } from './ui.js';

export const load = loader('-latest');

const ofAgent = (loss) => loss.reporter === 'agent';
const records = ({ reporter, name, reason }) =>
  ({ agent: { text: JSON.stringify({ agent: name, reason }).slice(1, -1) }, query: { key: name } })[reporter];

export const key = (loss) => [loss.topic, loss.name, loss.subject, loss.reason].join(' ');
export const columns = [
  { id: 'name', name: 'From', sort: true, narrow: 'main', cell: (l) => (ofAgent(l) && l.name ? link('agents', l.name) : l.name) },
  {
    name: 'Kind',
    narrow: 'side',
    cell: (l) => (l.kind === 'lost' ? status('critical', 'Lost') : status('warning', 'Dead letter')),
  },
  { id: 'events', name: 'Events', num: true, sort: true, cell: (l) => (l.events ? count(l.events) : 'Unknown') },
  { name: 'Where', cell: (l) => l.subject },
  { id: 'latest', name: 'Latest', sort: true, descending: true, cell: (l) => time.date(l.last_ms) },
  {
    name: 'Reason',
    narrow: 'wide',
    cell: (l) => (document.body.dataset.role === 'viewer' ? l.explanation : link('topics', l.topic, l.explanation, records(l))),
  },
];

export const render = (data, context) =>
  list(data, context, {
    title: 'Losses',
    columns,
    key,
    filters: { all: 'All', lost: 'Lost events', dead_letters: 'Dead letters' },
    none: 'No lost events, no dead letters.',
  });
