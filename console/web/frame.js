// What all charts share: the caption, the scale, the plot, and choosing a place in it by pointer, tap or arrow keys.
import { h } from './ui.js';

export const width = 1000,
  height = 150;

/** @type {Record<string, number>} */
const keySteps = { ArrowLeft: -1, ArrowRight: 1, PageUp: -30, PageDown: 30, Home: -Infinity, End: Infinity };

/**
 * @param {object} chart
 * @param {string} chart.label For screen readers.
 * @param {unknown} chart.caption The values of the chosen place.
 * @param {boolean} chart.chosen Whether the reader has chosen that place.
 * @param {unknown[]} chart.scale Its labels, from the top.
 * @param {unknown[]} chart.paths Within `width` and `height`.
 * @param {unknown} chart.axis
 * @param {(share: number) => void} chart.pick Gets a place from 0 at the left edge to 1 at the right.
 * @param {(steps: number) => void} chart.move
 * @param {() => void} chart.leave
 */
export function frame({ label, caption, chosen, scale, paths, axis, pick, move, leave }) {
  /** @param {MouseEvent & {currentTarget: HTMLElement}} event */
  const point = ({ currentTarget, clientX }) => {
    const box = currentTarget.getBoundingClientRect();
    pick((clientX - box.left) / box.width);
  };
  /** @param {KeyboardEvent} event */
  const onkeydown = (event) => {
    if (!keySteps[event.key]) return;
    event.preventDefault();
    move(keySteps[event.key]);
  };
  /**
   * A finger leaves as soon as it has tapped.
   * @param {PointerEvent} event
   */
  const onpointerleave = (event) => event.pointerType === 'mouse' && leave();
  return h(
    'figure',
    { class: 'chart' },
    h('p', { class: 'values', 'aria-live': chosen ? 'polite' : 'off' }, caption),
    h(
      'div',
      { class: 'frame' },
      h(
        'div',
        { class: 'scale', 'aria-hidden': 'true' },
        scale.map((text) => h('span', {}, text)),
      ),
      h(
        'div',
        {
          class: 'plot',
          tabindex: '0',
          role: 'img',
          'aria-label': label,
          onpointermove: point,
          onclick: point,
          onkeydown,
          onpointerleave,
        },
        h('svg', { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' }, paths),
      ),
    ),
    axis,
  );
}
