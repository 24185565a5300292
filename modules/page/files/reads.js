// Keeps the responses that the current view needs up to date.
//
// A view calls read() while it is painted. Unused responses are dropped. A response is read
// again after an event that concerns it: at once after a quiet time, and less often while changes
// go on or the agent is slow.

import {request} from './agent.js';
import {repaint} from './dom.js';
import {listen, live} from './live.js';

const GAP_MIN_MS = 100;
const GAP_MAX_MS = 3000;
const RETRY_MS = 2000;
const IDLE_PER_BUSY = 5; // A read occupies the agent for a sixth of the time at most.

const slots = new Map();
let used = new Set();

export const catalogChanges = name => name === 'service' || name === 'overview';

// Returns {value, error}; without a value or an error while the first response is on its
// way. After a change of `path`, the slot keeps its value until the new one arrives.
// `when(name, data)`: the events that outdate it. `everyMs`: for what the stream does not tell.
export function read(slotName, path, {when, everyMs = Infinity} = {}) {
  if (!slots.has(slotName)) slots.set(slotName, {});
  const slot = slots.get(slotName);
  used.add(slotName);
  if (slot.path !== path) {
    const notBefore = slot.path ? performance.now() + GAP_MIN_MS : 0; // Somebody may still be typing.
    cancel(slot);
    Object.assign(slot, {path, isOutdated: true, gap: GAP_MIN_MS, notBefore, readAt: 0});
  }
  return Object.assign(slot, {when, everyMs});
}

export const isReading = () => [...slots.values()].some(slot => !slot.value && !slot.error);
// Whether the current view omits items that the caller may not read.
export const showsPart = () => [...slots.values()].some(slot => slot.isPartial || slot.error?.status === 403);

function cancel(slot) {
  slot.running?.abort();
  slot.running = null;
  clearTimeout(slot.timer);
}

async function load(slot) {
  const running = (slot.running = new AbortController());
  const began = performance.now();
  const isBusy = began < slot.notBefore + slot.gap;
  slot.isOutdated = false;
  let isPartial = false;
  const result = await request(slot.path, {signal: running.signal, onPartial: () => (isPartial = true)})
    .then(value => ({value, isPartial}), error => ({error}));
  if (running.signal.aborted) return;
  Object.assign(slot, {error: null, running: null, readAt: performance.now()}, result);
  if (result.error?.status === 403 || result.error?.status === 404) slot.value = null;
  slot.isOutdated ||= Boolean(result.error);
  slot.gap = isBusy ? Math.min(GAP_MAX_MS, 2 * slot.gap) : GAP_MIN_MS;
  const rest = Math.min(2 * GAP_MAX_MS, IDLE_PER_BUSY * (slot.readAt - began));
  slot.notBefore = slot.readAt + (result.error ? RETRY_MS : Math.max(slot.gap, rest));
  repaint();
}

function schedule(slot) {
  clearTimeout(slot.timer);
  if (slot.running || document.hidden || live.state !== 'live') return;
  const due = Math.max(slot.notBefore, slot.isOutdated ? 0 : slot.readAt + slot.everyMs);
  if (due <= performance.now()) load(slot);
  else if (due < Infinity) slot.timer = setTimeout(schedule, due - performance.now() + 1, slot);
}

// Call it after each painting.
export function settleReads() {
  for (const [name, slot] of slots) {
    if (used.has(name)) {
      schedule(slot);
    } else {
      cancel(slot);
      slots.delete(name);
    }
  }
  used = new Set();
}

export function forgetReads() {
  slots.forEach(cancel);
  slots.clear();
}

listen((name, data) => {
  if (name === 'forget') forgetReads();
  for (const slot of slots.values()) slot.isOutdated ||= name === 'reset' || Boolean(slot.when?.(name, data));
});
