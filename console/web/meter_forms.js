// The forms in which a caretaker gives a meter its place in a total, and records its replacement.
import * as acts from './acts.js';
import { get } from './api.js';
import { expire } from './background.js';
import { amount, titleOf } from './bars.js';
import { fromLocal, h, label, time, zoneOffset } from './ui.js';

/** @typedef {{key: string, topic: string, field: string}} MeterId */
/**
 * @typedef {MeterId & {name?: string, makes_total?: boolean, medium?: string, first_day?: string, last_day?: string,
 *   decided?: boolean, replaces?: MeterId[]}} Meter
 */
/** @typedef {{reload: (options?: {quietly: boolean}) => void}} Context */
/** @typedef {Record<string, string>} Values */
/** @typedef {{replaced_ms: number, old_last?: number, new_first?: number}} Replacement */
/** @typedef {{used: number | null, in_doubt: boolean}} Amount */
/** @typedef {{replaced_ms: number, months: {label: string, before: Amount, after: Amount}[]}} Trial */

/** @type {(meter: MeterId) => string} */
export const idOf = ({ key, topic, field }) => `${field} ${topic} ${key}`;
/** @type {(meter: {key: string, name?: string}, site: string) => string} */
export const nameOf = (meter, site) => meter.name ?? meter.key.slice(site.length + 1);
/** @type {(meter: MeterId) => MeterId} */
const bare = ({ key, topic, field }) => ({ key, topic, field });
/** @type {(meter: MeterId) => boolean} */
const isVolume = (meter) => meter.field === 'volume_m3';
/** @type {(meter: Meter, other: Meter) => boolean} */
const replaces = (meter, other) => (meter.replaces ?? []).some((one) => idOf(one) === idOf(other));

/**
 * The console reads a mark back within about a second.
 * @type {(text: string, form: () => object, context: Context) => HTMLElement}
 */
function markButton(text, form, context) {
  const again = () => {
    expire();
    context.reload({ quietly: true });
  };
  const reload = () => {
    for (const ms of [0, 1500]) setTimeout(again, ms);
  };
  return acts.button(text, form, { ...context, reload });
}

/** @type {(all: Meter[]) => Meter[][]} */
const subsets = ([first, ...rest]) => (first ? subsets(rest).flatMap((some) => [[first, ...some], some]) : [[]]);

/**
 * The possible answers to the question how a meter relates to the total's others, each with those that it replaces.
 * @type {(meter: Meter, others: Meter[], site: string) => {text: string, replaced: Meter[]}[]}
 */
function relations(meter, others, site) {
  /** @type {(some: Meter[]) => {text: string, replaced: Meter[]}} */
  const same = (some) => ({ text: `The same as ${some.map((one) => nameOf(one, site)).join(' + ')}`, replaced: some });
  const present = others.filter((one) => replaces(meter, one));
  const groups = others.length <= 5 ? subsets(others).toSorted((a, b) => b.length - a.length) : [others, present];
  return [
    { text: 'Something else: all of them count', replaced: [] },
    ...others.map((one) => same([one])),
    ...groups.filter((some, i) => some.length > 1 && (i === 0 || some.length < others.length)).map(same),
  ];
}

/** @type {(site: string, meter: Meter, known: Meter[]) => object} */
function totalForm(site, meter, known) {
  const members = known.filter((one) => one.makes_total && one.field === meter.field && idOf(one) !== idOf(meter));
  const question = h('div');
  /** @type {ReturnType<typeof relations>} */
  let answers = [];
  /** @param {string} medium */
  const askAbout = (medium) => {
    const others = members.filter((one) => (one.medium ?? '') === medium && !replaces(one, meter));
    answers = others.length ? relations(meter, others, site) : [];
    const present = others.filter((one) => replaces(meter, one));
    const chosen = answers.findIndex(({ replaced }) => String(replaced.map(idOf)) === String(present.map(idOf)));
    const options = [['', 'Choose'], ...answers.map(({ text }, i) => [i, text])];
    const menu = acts.select('What does it measure?', 'relation', options, meter.decided ? chosen : '');
    menu.querySelector('select')?.setAttribute('required', '');
    const hint = h('p', { class: 'muted' }, 'Of two meters that measure the same, the newer takes over from its start.');
    question.replaceChildren(...(others.length ? [menu, hint] : []));
  };
  const own = isVolume(meter) ? meter.medium || meter.topic : '';
  // The topic `energy` does not say what flows through the meter.
  const medium = own === 'energy' && !meter.makes_total ? '' : own;
  const media = [...new Set([medium, 'gas', 'water', ...members.map((one) => one.medium ?? '')])];
  const mediumMenu = acts.select(
    'Total',
    'medium',
    media.map((one) => [one, label(one) || 'Choose']),
    medium,
  );
  mediumMenu.querySelector('select')?.setAttribute('required', '');
  mediumMenu.addEventListener('change', () => askAbout(mediumMenu.querySelector('select')?.value ?? ''));
  askAbout(medium);
  return {
    title: `${nameOf(meter, site)} in the total`,
    confirm: 'Save',
    text: 'Without days, it counts from its first reading on. Do not add a meter that sits behind one in the total.',
    fields: [
      isVolume(meter) && mediumMenu,
      question,
      acts.input('First day (optional)', { name: 'first_day', type: 'date', value: meter.first_day }),
      acts.input('Last day (optional)', { name: 'last_day', type: 'date', value: meter.last_day }),
    ],
    /** @param {Values} values */
    act: ({ relation, ...rest }) => [
      'meter',
      { site, ...bare(meter), ...rest, set: true, decided: true, replaces: answers[Number(relation)]?.replaced.map(bare) },
    ],
  };
}

/**
 * `known` are the site's meters.
 * @type {(text: string, site: string, meter: MeterId, known: Meter[], context: Context) => HTMLElement}
 */
export const totalButton = (text, site, meter, known, context) =>
  markButton(text, () => totalForm(site, { ...meter, ...known.find((one) => idOf(one) === idOf(meter)) }, known), context);

/** @type {(site: string, meter: MeterId, known: Meter[], context: Context) => HTMLElement[]} */
export function totalButtons(site, meter, known, context) {
  if (!known.some((one) => idOf(one) === idOf(meter) && one.makes_total))
    return [totalButton('Add to total', site, meter, known, context)];
  const removal = () => ({
    title: `Remove ${nameOf(meter, site)} from the total`,
    confirm: 'Remove',
    text: 'Its past months leave the total too. If the meter was only taken out of service, give it a last day instead.',
    act: () => ['meter', { site, ...bare(meter), set: false }],
  });
  return [totalButton('Days in total', site, meter, known, context), markButton('Remove from total', removal, context)];
}

/** @type {(meter: MeterId) => number} */
export const perUnit = (meter) => (isVolume(meter) ? 1 : 1000);

/** @type {(trial: Trial, typed_ms: number, unit: string) => HTMLElement} */
function trialText({ replaced_ms, months }, typed_ms, unit) {
  /** @param {Amount} one */
  const figure = ({ used, in_doubt }) => `${amount(used, unit)}${in_doubt ? ' (in doubt)' : ''}`;
  return h(
    'div',
    {},
    replaced_ms !== typed_ms && h('p', {}, `The readings jump at ${time.date(replaced_ms)}, so it is recorded there.`),
    months.map((month) =>
      h('p', {}, `${titleOf(month.label)} changes from ${figure(month.before)} to `, h('b', {}, figure(month.after)), '.'),
    ),
    !months.length && h('p', {}, 'No month changes.'),
  );
}

/**
 * `proposed` has the time of a step that looks like a replacement. With `isStored`, it is the replacement to correct.
 * @type {(site: string, meter: MeterId, unit: string, proposed?: Replacement, isStored?: boolean) => object}
 */
function replacementForm(site, meter, unit, proposed, isStored) {
  const at_ms = proposed?.replaced_ms,
    suggested = at_ms === undefined ? '' : new Date(at_ms - zoneOffset(at_ms)).toISOString().slice(0, 16);
  /** @type {(value: number | undefined, factor: number) => number | undefined} */
  const scaled = (value, factor) => (value === undefined ? undefined : Number((value * factor).toPrecision(15)));
  /** @type {(title: string, name: 'old_last' | 'new_first') => HTMLElement} */
  const reading = (title, name) =>
    acts.input(`${title}, in ${unit}`, {
      name,
      type: 'number',
      step: 'any',
      min: 0,
      value: scaled(proposed?.[name], 1 / perUnit(meter)),
    });
  /** @param {string} typed */
  const stored = (typed) => scaled(typed === '' ? undefined : Number(typed), perUnit(meter));
  /** @param {Values} values */
  const entryOf = ({ at, old_last, new_first }) => ({
    replaced_ms: at === suggested ? Number(at_ms) : fromLocal(Date.parse(`${at}Z`)),
    old_last: stored(old_last),
    new_first: stored(new_first),
    instead_of_ms: isStored ? at_ms : undefined,
  });
  return {
    title: `${isStored ? 'Change the' : 'Record a'} replacement of ${nameOf(meter, site)}`,
    confirm: 'Save',
    text: 'With both readings, the figures are exact. A reading that you leave empty keeps its bar in doubt.',
    fields: [
      acts.input('Time of the replacement', { name: 'at', type: 'datetime-local', required: true, value: suggested }),
      reading('Last reading of the old meter', 'old_last'),
      reading('First reading of the new meter', 'new_first'),
    ],
    /** @param {Values} values */
    preview: async (values) => {
      const entry = entryOf(values),
        asked = { meter: meter.key, topic: meter.topic, quantity: meter.field, by: 'hour', ...entry };
      return trialText((await get(`use/${encodeURIComponent(site)}`, asked)).trial, entry.replaced_ms, unit);
    },
    /** @param {Values} values */
    act: (values) => ['meter', { site, ...bare(meter), set: true, ...entryOf(values) }],
  };
}

/**
 * `at_ms` is the time of a step that looks like a replacement.
 * @type {(text: string, site: string, meter: MeterId, unit: string, context: Context, at_ms?: number) => HTMLElement}
 */
export const replaceButton = (text, site, meter, unit, context, at_ms) =>
  markButton(text, () => replacementForm(site, meter, unit, at_ms === undefined ? undefined : { replaced_ms: at_ms }), context);

/** @type {(site: string, meter: MeterId, unit: string, stored: Replacement, context: Context) => HTMLElement} */
export const correctButton = (site, meter, unit, stored, context) =>
  markButton('Change', () => replacementForm(site, meter, unit, stored, true), context);

/** @type {(site: string, meter: MeterId, replaced_ms: number, context: Context) => HTMLElement} */
export const unreplaceButton = (site, meter, replaced_ms, context) =>
  markButton(
    'Remove',
    () => ({
      title: 'Remove this replacement',
      confirm: 'Remove',
      text: 'The readings then count as those of one meter.',
      act: () => ['meter', { site, ...bare(meter), replaced_ms, set: false }],
    }),
    context,
  );
