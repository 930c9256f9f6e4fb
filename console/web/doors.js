// The logbook of all doors of a building.
import * as logbook from './logbook.js';
import { doorQuestions, doubt, loadSite, siteTitle } from './site.js';
import { h, link, useZone } from './ui.js';

export async function load({ name, query }, api) {
  const site = await loadSite(name ?? '', api);
  useZone(site.zone);
  return { ...site, ...(await logbook.load(query, api, site.name)) };
}

const titles = { all: 'Logbook', refused: 'Who was refused?' };

export function render(data, context) {
  const show = logbook.questionOf(context.route.query);
  return h(
    'div',
    {},
    h('p', { class: 'up' }, h('a', { href: '#/sites' }, 'Sites'), ' / ', link('sites', data.name, siteTitle(data))),
    h('h1', {}, titles[show] ?? doorQuestions[show]),
    h('ul', { class: 'troubles' }, doubt(data) && h('li', {}, doubt(data))),
    logbook.render(data, context),
  );
}
