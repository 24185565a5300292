// The changes that the current view shows: read once, then continued from the event stream.

import {here, query} from './address.js';
import {listen} from './live.js';
import {read} from './reads.js';
import {now} from './words.js';

const KEPT_MAX = 10000;
const PAST_MAX = 2000;
const CORE_SERVICE = 'consul'; // It stands for the core's servers, for Consul's clients.

export const SPANS = {5: '5 min', 15: '15 min', 60: '1 hour', 360: '6 hours', 1440: '1 day', 10080: '1 week'};

export function spanMinutes() {
  const {minutes} = here().options;
  return Object.hasOwn(SPANS, minutes) ? Number(minutes) : 15;
}

// entries: the oldest first. knownFromMs: no later entry is missing.
let kept = {};

// Returns the details of an entry: "version 1.2 → 1.3".
export function detailOf({Kind, Change, Reason}) {
  if (Kind !== 'instance' || !['registered', 'changed'].includes(Change)) return Reason;
  return (Change === 'changed' ? Reason : /, (version .*)/s.exec(Reason)?.[1] ?? '').replace(' -> ', ' → ');
}

export const isSameName = (a, b) => a.toLowerCase() === b.toLowerCase();

function concerns(entry, {service, name}) {
  if (service) return isSameName(entry.Service, service);
  if (!name) return true;
  return isSameName(entry.Service, name) || isSameName(entry.Node, name) || entry.ServiceID === name || entry.Key === name;
}

function identified(entry) {
  const instance = JSON.stringify([entry.Service, entry.ServiceID, entry.Node]);
  return {...entry, instance, id: [entry.TimeMs, instance, entry.Key, entry.Change, entry.To, entry.Request].join()};
}

function add(given) {
  const entry = identified(given);
  if (entry.Service === CORE_SERVICE || kept.ids.has(entry.id)) return;
  kept.ids.add(entry.id);
  kept.entries.push(entry);
  kept.isSorted = false;
}

function putInOrder() {
  if (!kept.isSorted) kept.entries.sort((a, b) => a.TimeMs - b.TimeMs);
  kept.isSorted = true;
  if (kept.entries.length <= KEPT_MAX) return;
  for (const entry of kept.entries.splice(0, KEPT_MAX / 4)) kept.ids.delete(entry.id);
  kept.knownFromMs = Math.max(kept.knownFromMs, kept.entries[0].TimeMs);
}

function merge(response) {
  kept.response = response;
  response.Entries.forEach(add);
  kept.knownFromMs = Math.max(kept.knownFromMs, response.KnownFromMs);
}

// `about`: {service}, {name}, or nothing for all changes.
export function readJournal(about = {}) {
  const path = `page/changes${query({...about, since: `${spanMinutes()}m`})}`;
  const slot = read(path, path);
  if (kept.slot !== slot) kept = {slot, about, entries: [], ids: new Set(), knownFromMs: now() - spanMinutes() * 60000};
  if (slot.value && slot.value !== kept.response) merge(slot.value);
  putInOrder();
  const fromMs = now() - spanMinutes() * 60000;
  return {
    about,
    all: kept.entries,
    entries: kept.entries.filter(entry => entry.TimeMs >= fromMs),
    fromMs,
    knownFromMs: kept.knownFromMs,
    isRead: Boolean(slot.value),
    error: slot.error,
  };
}

// The entries of a time that may lie before the time axis.
export function readPast(journal, fromMs, toMs) {
  if (fromMs >= journal.knownFromMs) return journal.all;
  const slot = read('past', `journal${query({from: fromMs, to: toMs, limit: PAST_MAX})}`);
  return (slot.value ?? []).filter(entry => entry.Service !== CORE_SERVICE).map(identified);
}

listen((name, entry) => {
  if (name === 'forget') kept = {};
  if (name !== 'journal' || !kept.slot || !concerns(entry, kept.about)) return;
  add(entry);
  if (kept.entries.length > KEPT_MAX) putInOrder();
});
