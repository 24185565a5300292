// Draws the journal on a time axis: the height of a bar is the share of instances that were out.

import {h} from './dom.js';
import {SPANS, detailOf, spanMinutes} from './journal.js';
import {countAway, findLosses} from './losses.js';
import {choices, mark} from './parts.js';
import {clock, minuteOf, now} from './words.js';

const COLUMNS = 150;
const TONES = ['failing', 'warning', 'drained', 'lost']; // from the bottom up
const TONE_OF_STATE = {critical: 0, silent: 0, warning: 1, draining: 2, maintenance: 2};

export const isRelease = entry => entry.Kind === 'instance' && ['changed', 'registered'].includes(entry.Change);

// Returns [before, after] as indexes of TONES; undefined for an instance that is well or absent.
function transition(entry) {
  if (entry.Kind !== 'instance') return null;
  if (entry.Change === 'held') return [undefined, 0];
  if (entry.Change === 'no longer held') return [0, undefined];
  if (!['state', 'registered', 'gone'].includes(entry.Change)) return null;
  return [TONE_OF_STATE[entry.From], TONE_OF_STATE[entry.To]];
}

const columnOf = (ms, journal) => Math.min(COLUMNS - 1, Math.floor((COLUMNS * (ms - journal.fromMs)) / (now() - journal.fromMs)));
const percent = column => `${((100 * column) / COLUMNS).toFixed(2)}%`;
const sum = counts => counts.reduce((a, b) => a + b);

// Returns for each column the counts of its worst moment. `steady`: instances that did not change.
function replay(entries, steady, losses, journal) {
  const counts = steady ? [steady.failing + steady.held, steady.warning, steady.drained, 0] : [0, 0, 0, 0];
  const tones = new Map();
  const steps = [];
  for (const entry of entries) {
    const change = entry.TimeMs >= journal.knownFromMs && transition(entry);
    if (!change) continue;
    const {instance} = entry;
    if (!tones.has(instance) && change[0] !== undefined) counts[change[0]]++;
    steps.push([entry.TimeMs, tones.has(instance) ? tones.get(instance) : change[0], change[1]]);
    tones.set(instance, change[1]);
  }
  for (const {fromMs, toMs, wasDrained} of losses) {
    const tone = TONES.indexOf(wasDrained ? 'drained' : 'lost');
    if (toMs > fromMs) steps.push([fromMs, undefined, tone], ...(toMs < Infinity ? [[toMs, tone, undefined]] : []));
  }
  steps.sort(([a], [b]) => a - b);
  const columns = [];
  for (let column = 0, next = 0; column < COLUMNS; column++) {
    let worst = null;
    for (; next < steps.length && columnOf(steps[next][0], journal) <= column; next++) {
      const [ms, before, after] = steps[next];
      if (before !== undefined) counts[before]--;
      if (after !== undefined) counts[after]++;
      if (steps[next + 1]?.[0] === ms) continue; // An instance that is lost and held at once counts once.
      if (columnOf(ms, journal) === column && (!worst || sum(counts) >= sum(worst))) worst = [...counts];
    }
    columns.push(worst ?? [...counts]);
  }
  return columns;
}

function bars(columns, first, total) {
  const shapes = [];
  const scale = 100 / Math.max(1, total, ...columns.map(sum));
  for (let begin = first, end = first; begin < COLUMNS; begin = end) {
    while (end < COLUMNS && String(columns[end]) === String(columns[begin])) end++;
    const heights = columns[begin].map(value => (value ? Math.max(14, value * scale) : 0)); // One of many still shows.
    let top = 100;
    heights.forEach((wanted, tone) => {
      const height = wanted * Math.min(1, 100 / sum(heights));
      top -= height;
      if (height) shapes.push(bar(TONES[tone], begin, end, top, height));
    });
  }
  return shapes;
}

function bar(tone, begin, end, top = 0, height = 100) {
  return h(`rect.bar.${tone}`, {x: percent(begin), width: percent(end - begin), y: `${top}%`, height: `${height}%`});
}

function flag(column, entry) {
  const what = entry.Change === 'changed' ? `changed: ${detailOf(entry)}` : `registered ${detailOf(entry)}`;
  return h('svg.flag', {x: percent(column + 0.5)}, h('title', `${clock(entry.TimeMs)} ${entry.ServiceID} ${what}`),
    h('line', {y2: '100%'}), h('path', {d: 'M0-1l4 4-4 4-4-4z'}));
}

function ticks(journal) {
  const step = {5: 1, 15: 5, 60: 15, 360: 120, 1440: 360, 10080: 2880}[spanMinutes()] * 60000;
  const zone = new Date().getTimezoneOffset() * 60000;
  const all = [];
  for (let ms = Math.ceil((journal.fromMs - zone) / step) * step + zone; ms < now(); ms += step) {
    all.push({ms, x: (100 * (ms - journal.fromMs)) / (now() - journal.fromMs)});
  }
  return all;
}

function frame(journal, label, shapes) {
  const lines = ticks(journal).map(({x}) => h('line', {x1: `${x.toFixed(1)}%`, x2: `${x.toFixed(1)}%`, y2: '100%'}));
  return h('svg.lane', {role: 'img', 'aria-label': label}, lines, shapes);
}

// `entries`: those of the journal about one service or host, which has `present` instances and lacks `missing`.
export function lane(journal, entries, steady, present, missing = 0) {
  const losses = findLosses(entries, missing);
  const total = present + countAway(losses);
  const first = journal.isRead ? Math.max(0, columnOf(journal.knownFromMs, journal)) : COLUMNS;
  const columns = replay(entries, steady, losses, journal);
  const releases = entries.filter(entry => isRelease(entry) && entry.TimeMs >= journal.fromMs);
  const flags = new Map(releases.map(entry => [columnOf(entry.TimeMs, journal), entry]));
  const label = `At most ${Math.max(...columns.map(sum))} of ${total} instances were not healthy` +
    (releases.length ? `; last registered or changed at ${clock(releases.at(-1).TimeMs)}` : '');
  return frame(journal, label, [
    first > 0 && bar('unknown', 0, first),
    bars(columns, first, total),
    [...flags].map(([column, entry]) => flag(column, entry)),
  ]);
}

// For something that has been in one state since a known time.
export function laneSince(journal, tone, sinceMs) {
  if (!sinceMs) return null;
  return frame(journal, `Since ${clock(sinceMs)}`, bar(tone, Math.max(0, columnOf(sinceMs, journal)), COLUMNS));
}

export function scale(journal) {
  const label = ms => (spanMinutes() > 1440 ? new Date(ms).toLocaleDateString('en', {weekday: 'short'}) : minuteOf(ms));
  const inside = ticks(journal).filter(({x}) => x > 5 && x < 84);
  return h('svg.scale', {role: 'img', 'aria-label': `The last ${SPANS[spanMinutes()]}`},
    inside.map(({ms, x}) => h('text', {x: `${x.toFixed(1)}%`, y: '75%', 'text-anchor': 'middle'}, label(ms))),
    h('text', {x: '100%', y: '75%', 'text-anchor': 'end'}, 'now'));
}

export const spanChoices = () => choices('Time span', 'minutes', SPANS, String(spanMinutes()));

export function legend() {
  const sample = (tone, name) => h('span', h('svg.sample', {'aria-hidden': 'true'}, bar(tone, 0, COLUMNS)), name);
  return h('p.legend', TONES.map(tone => sample(tone, tone)), h('span', mark('release', ''), 'registered or changed'),
    sample('unknown', 'no record'));
}

// The axis of one service or host.
export function timeline(journal, census, missing) {
  const total = Object.values(census.Counts).reduce((a, b) => a + b);
  return h('section.card.timeline', {key: 'timeline', 'aria-label': 'Time axis'},
    scale(journal), lane(journal, journal.all, census.Steady, total, missing), h('div.below', legend(), spanChoices()));
}
