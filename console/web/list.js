// A list that may have thousands of rows: the console filters, sorts and pages it.
import { listDownload } from './sheet.js';
import { doubtOf, none as noneKnown } from './sources.js';
import { choices, count, field, firstOrder, h, menu, table } from './ui.js';

const page = 100;

// Loads the view's list, or the row that the address names.
export const loader =
  (sort) =>
  async ({ view, name, query }, api) =>
    name
      ? api(`${view}/${encodeURIComponent(name)}`)
      : { ...(await api(view, { sort, ...query, limit: page })), sort: query.sort ?? sort };

// filters: {id: name}, the default first. `none` is the text while there are no rows at all.
export const list = (data, context, options) =>
  h('div', {}, h('h1', {}, options.title), listBody(data, context, { rows: data[context.route.view], ...options }));

// The same without its heading. `more` stands at the end of the filters. `sources` are those that its rows rest on.
// `sheet` replaces the download of all rows.
export function listBody(
  data,
  { route: { view, query }, set, redraw },
  { title, rows, filters, columns, none, more, sheet, sources = [], search = 'Name', key = (row) => row.name },
) {
  const readPage = async (api, page) => {
    const answer = await api(view, { ...query, sort: data.sort, ...page });
    return { rows: answer[view], next: answer.next };
  };
  const matches = (id) => (doubtOf(...sources) && !data.counts[id] ? undefined : data.counts[id]);
  const from = Number(query.cursor ?? 0);
  const change = (changes) => set({ ...changes, cursor: '' });
  const turn = (name, cursor) =>
    h(
      'button',
      { type: 'button', class: 'quiet', disabled: cursor === null, onclick: () => set({ cursor: cursor || '' }, { push: true }) },
      name,
    );
  return h(
    'div',
    {},
    h(
      'div',
      { class: 'tools' },
      field('search', search, query.text, 'Search', (text) => change({ text })),
      choices(
        'Filter',
        Object.entries(filters).map(([id, name]) => [id, name, matches(id)]),
        query.show ?? Object.keys(filters)[0],
        (show) => change({ show }),
      ),
      columns.some((c) => c.sort) &&
        menu(
          'order',
          'Sort by',
          columns.filter((c) => c.sort).map((c) => [firstOrder(c), c.name]),
          data.sort,
          (sort) => change({ sort }),
        ),
      more,
      sheet ?? (rows.length > 0 && listDownload(view, readPage, redraw)),
    ),
    table({
      caption: title,
      columns,
      rows,
      key,
      sort: data.sort,
      onsort: (sort) => change({ sort }),
      empty: noneKnown(query.text || query.show || query.label ? 'Nothing matches.' : none, ...sources),
    }),
    (from > 0 || data.next) &&
      h(
        'p',
        { class: 'pages' },
        `${count(from + 1)}–${count(from + rows.length)} of ${count(data.matching)}`,
        turn('Previous', from > 0 ? Math.max(0, from - page) : null),
        turn('Next', data.next),
      ),
  );
}
