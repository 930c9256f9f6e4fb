// What stands beside the figures of use: the meters with their days, their replacements, and each cause of doubt.
import { amount, titleOf } from './bars.js';
import { correctButton, idOf, nameOf, perUnit, replaceButton, totalButton, unreplaceButton } from './meter_forms.js';
import { h, link, time } from './ui.js';

/** @typedef {import('./meter_forms.js').Meter} Meter */
/** @typedef {import('./meter_forms.js').Replacement} Replacement */
/** @typedef {Meter & {replacements: Replacement[]}} Member */
/** @typedef {{key: string, topic: string, kind: string, at_ms: number, size: number}} Step */
/** @typedef {{meters: Member[], steps: Step[], field: string, unit: string, bars_zone: string}} Use */
/** @typedef {{site: string, isTotal: boolean, known: Meter[], context?: import('./meter_forms.js').Context}} Place */

/** @type {Record<string, (size: string) => string>} */
const explanations = {
  missing: () => 'This meter has no readings from here on, so the total lacks it. If it is gone, give it a last day.',
  undecided: () => 'This meter began while another ran. Both are counted, but they may measure the same.',
  first_reading: () => 'The first reading. What was used before it is not counted.',
  huge_rise: (size) => `The meter rose by ${size} at once. That is counted, but it may be another meter.`,
  unconfirmed: (size) => `The meter changed by ${size}. That is not counted until later readings confirm it.`,
  fall: () => 'The meter fell or started again, so this bar may lack some use, or count it twice.',
  pause: (size) => `This reading brings the ${size} since the one before it, so this bar has use of earlier ones.`,
  gap: () => 'The time before this has no figures, so this bar lacks its use.',
  overlap: (size) => `Only a part of the time of these ${size} counts here, so their share is an estimate.`,
  long_interval: (size) => `These ${size} were used in an interval that reaches beyond the bar.`,
  silence: () => 'The readings stop here, so this bar lacks the rest of its time.',
  replaced: () => 'A reading of the replacement is unknown or does not fit, so this bar lacks some use.',
};
const jumps = ['huge_rise', 'unconfirmed', 'fall'];

/** @type {(text: unknown[], button: unknown) => HTMLElement} */
const note = (text, button) => h('li', {}, h('span', {}, text), button);

/** @type {(step: Step, use: Use, place: Place) => HTMLElement} */
function doubt(step, { meters, field, unit }, { site, known, context }) {
  const meter = { ...known.find((one) => idOf(one) === idOf({ ...step, field })), ...step, field };
  const title = `${time.date(step.at_ms)}${meters.length > 1 ? `, ${nameOf(meter, site)}` : ''}`;
  const decision = { missing: 'Set its days', undecided: 'Decide' }[step.kind];
  return note(
    [h('b', {}, title), ' ', explanations[step.kind](amount(step.size, unit))],
    context &&
      (decision
        ? totalButton(decision, site, meter, known, context)
        : jumps.includes(step.kind) && replaceButton('It was replaced', site, meter, unit, context, step.at_ms)),
  );
}

/** @type {(meter: Member, one: Replacement, use: Use, place: Place) => HTMLElement} */
function replacement(meter, stored, { meters, unit }, { site, context }) {
  const { replaced_ms, old_last, new_first } = stored;
  /** @param {number} [value] */
  const reading = (value) =>
    value === undefined ? 'an unknown reading' : `${(value / perUnit(meter)).toLocaleString()}\u00a0${unit}`;
  return note(
    [
      h('b', {}, `${time.date(replaced_ms)}${meters.length > 1 ? `, ${nameOf(meter, site)}` : ''}`),
      ` Replaced. The old meter ended at ${reading(old_last)}, and the new one began at ${reading(new_first)}.`,
    ],
    context &&
      h(
        'span',
        { class: 'steps' },
        correctButton(site, meter, unit, stored, context),
        unreplaceButton(site, meter, replaced_ms, context),
      ),
  );
}

/** @type {(meter: Member, place: Place) => HTMLElement} */
function member(meter, { site, known, context }) {
  const { first_day, last_day } = meter,
    named = { ...known.find((one) => idOf(one) === idOf(meter)), ...meter };
  const days = `${first_day ? ` from ${titleOf(first_day)}` : ''}${last_day ? ` until ${titleOf(last_day)}` : ''}`;
  return note(
    [link('use', site, nameOf(named, site), /** @type {any} */ ({ meter: idOf(meter) })), days],
    context && totalButton('Change', site, meter, known, context),
  );
}

/**
 * `place.context` is absent unless the visitor may change things.
 * @type {(use: Use, place: Place) => HTMLElement}
 */
export function notes(use, place) {
  const { meters, steps, unit, bars_zone } = use,
    { site, isTotal, context } = place;
  const doubts = steps.filter((step) => explanations[step.kind]).map((step) => doubt(step, use, place));
  const replacements = meters.flatMap((meter) => meter.replacements.map((one) => replacement(meter, one, use, place)));
  const jump = steps.find((step) => jumps.includes(step.kind)); // The largest comes first.
  const members = isTotal ? meters.map((meter) => member(meter, place)) : [];
  /** @type {(title: string, kind: string, items: HTMLElement[]) => unknown} */
  const part = (title, kind, items) => items.length > 0 && [h('h2', {}, title), h('ul', { class: kind }, items)];
  return h(
    'div',
    { class: 'notes' },
    part('Meters in this total', 'mutes plain', members),
    part('In doubt', 'mutes', doubts),
    part('Replacements', 'mutes plain', replacements),
    h(
      'p',
      { class: 'buttons' },
      context && !isTotal && replaceButton('Record a replacement', site, meters[0], unit, context, jump?.at_ms),
    ),
    h('p', { class: 'pages' }, `Days are those of ${bars_zone}.`, bars_zone === 'UTC' && ' The site’s label “zone” sets that.'),
  );
}
