// The journal in words: the view "Changes", and the short list below other views.

import {addressOf, here} from './address.js';
import {spanChoices} from './axis.js';
import {h} from './dom.js';
import {detailOf, isSameName, readJournal, spanMinutes} from './journal.js';
import {wasLost} from './losses.js';
import {empty, filter, joined, link, mark, none, note, onePage, quiet, reason, section, title} from './parts.js';
import {readSizes} from './sizes.js';
import {clock, spelled} from './words.js';

const RECENT_MAX = 10;
const TOGETHER_MS = 10000;
const NAMED_MAX = 3; // instances of a group
const GROWTH = {registered: 1, held: 1, gone: -1, 'no longer held': -1};
const PLURALS = {is: 'are', was: 'were', fails: 'fail', warns: 'warn'};

const STATES = {
  critical: ['failing', 'fails'],
  silent: ['failing', 'is silent'],
  warning: ['warning', 'warns'],
  passing: ['well', 'is healthy again'],
  draining: ['drained', 'is drained'],
  maintenance: ['drained', 'is in maintenance'],
  'in service': ['well', 'is in service again'],
};
const CHANGES = {
  registered: ['release', 'was registered'],
  changed: ['release', 'was changed'],
  held: ['failing', 'is held'],
  'no longer held': ['none', 'is no longer held'],
  drained: ['drained', 'was drained'],
  undrained: ['well', 'was undrained'],
};

// Returns [tone, words].
export function verbOf(entry) {
  const {Change, To, Kind} = entry;
  if (Change === 'state' && Object.hasOwn(STATES, To)) return STATES[To];
  if (Change === 'gone') return [wasLost(entry) ? 'warning' : 'none', 'is gone'];
  if (Change === 'registered' && Kind === 'host') return ['none', 'is here'];
  if (Object.hasOwn(CHANGES, Change) && (Kind === 'instance' || Kind === 'host')) return CHANGES[Change];
  return ['none', [Change || entry.Request, entry.From && ` from ${entry.From}`, To && `${entry.From ? ' to' : ':'} ${To}`]];
}

function subjectOf({Kind, Service, ServiceID, Node, Key, Change}) {
  if (Kind === 'cluster' && Key && Change.startsWith('site')) return h('a', {href: addressOf('sites')}, Key);
  if (Service) return link('services', Service);
  if (Kind === 'instance') return h('bdi', ServiceID);
  if (Kind === 'host') return ['host ', link('hosts', Node)];
  if (Kind === 'key') return ['key ', link('key', Key)];
  if (Kind === 'files') return ['files ', link('files', Key)];
  if (Kind === 'job') return ['job ', h('a', {href: addressOf('jobs', '', {q: Key})}, Key)];
  return [Kind, (Key || Node) && [' ', h('bdi', Key || Node)]];
}

// Returns a function from an entry to the number of instances that its service had then; to 0 if that is unknown.
// It goes back from the present size, so it needs all entries of the service.
export function countInstances(slotName, journal, entries) {
  const {name} = journal.about;
  const names = new Set(entries.filter(({Kind, Service}) => Kind === 'instance' && Service && (!name || isSameName(Service, name))).map(({Service}) => Service));
  const sizeOf = readSizes(slotName, names);
  const sizes = new Map([...names].filter(sizeOf).map(service => [service, sizeOf(service).Of]));
  const counts = new Map();
  for (const {Kind, Service, Change, id} of journal.all.toReversed()) {
    if (Kind !== 'instance' || !sizes.has(Service)) continue;
    const after = sizes.get(Service);
    sizes.set(Service, after - (GROWTH[Change] ?? 0));
    counts.set(id, Math.max(after, sizes.get(Service)));
  }
  return entry => counts.get(entry.id) ?? 0;
}

// "one of three instances"
function someOf(some, all) {
  if (all < some) return some === 1 ? 'an instance' : `${spelled(some)} instances`;
  if (all > some) return `${spelled(some)} of ${spelled(all)} instances`;
  return ['its only instance', 'both instances'][all - 1] ?? `all ${spelled(all)} instances`;
}

// `entries`: a group that says the same.
export function inWords(entries, countOf) {
  const [entry] = entries;
  const [, verb] = verbOf(entry);
  if (entry.Kind !== 'instance' || !entry.Service || typeof verb !== 'string') return [subjectOf(entry), ' ', verb];
  const all = entries.reduce((most, one) => Math.max(most, countOf(one)), 0);
  return [subjectOf(entry), `: ${someOf(entries.length, all)} ${entries.length > 1 ? verb.replace(/^\w+/, word => PLURALS[word]) : verb}`];
}

// Joins entries that say the same about several instances of a service. The newest group is first, as is the newest entry in each.
export function group(entries, max = Infinity) {
  const groups = [];
  const open = new Map();
  for (const entry of entries.toReversed()) {
    const same = entry.Service && JSON.stringify([entry.Service, entry.Change, entry.To, entry.By, detailOf(entry).replace(/^check \S+/, '')]);
    const known = same && open.get(same);
    if (known && known.entries[0].TimeMs - entry.TimeMs < TOGETHER_MS && !known.instances.has(entry.instance)) {
      known.instances.add(entry.instance);
      known.entries.push(entry);
      continue;
    }
    if (groups.length === max) break;
    groups.push({entries: [entry], instances: new Set([entry.instance])});
    open.set(same, groups.at(-1));
  }
  return groups.map(one => one.entries);
}

function item(entries, countOf) {
  const [entry] = entries;
  const hosts = [...new Set(entries.map(({Node}) => Node))].sort();
  const where = entry.Kind === 'instance' && hosts.length <= NAMED_MAX &&
    [entry.Service && entries.length === 1 && [h('bdi', entry.ServiceID), ' '], 'on ', joined(hosts.map(host => link('hosts', host)))];
  const why = /^check \S+$/.test(entry.Reason) ? '' : detailOf(entry);
  return h('li', {key: entry.id}, h('time', clock(entry.TimeMs)), mark(verbOf(entry)[0], ''),
    h('span', h('span.what', inWords(entries, countOf)), where && quiet(' · ', where), why && [quiet(' · '), reason(why)],
      entry.By && quiet(' · by ', h('bdi', entry.By))));
}

function list(journal, groups) {
  const countOf = countInstances('sizes of changes', journal, groups.map(([entry]) => entry));
  return h('ol.card.changes', groups.map(entries => item(entries, countOf)));
}

const problem = journal => journal.error && note('warning', 'The journal cannot be read. ', journal.error.message);
const nothing = journal => (journal.isRead ? none('Nothing has changed in this time.') : !journal.error && empty('Reading…'));

export function recentChanges(journal, name = '') {
  const more = addressOf('changes', name, {minutes: spanMinutes()});
  return section('Latest changes', problem(journal), journal.entries.length ? list(journal, group(journal.entries, RECENT_MAX)) : nothing(journal),
    h('p.more', h('a', {href: more}, 'All changes')));
}

export function changesView(name) {
  const journal = readJournal({name});
  const wanted = (here().options.q ?? '').trim().toLowerCase();
  const textOf = entry => [entry.Service, entry.ServiceID, entry.Node, entry.Key, entry.To, verbOf(entry)[1], entry.Reason, entry.By].join(' ');
  const found = wanted ? journal.entries.filter(entry => textOf(entry).toLowerCase().includes(wanted)) : journal.entries;
  const isCut = journal.isRead && journal.knownFromMs > journal.fromMs;
  return [
    title(null, name ? ['Changes of ', h('bdi', name)] : 'Changes',
      isCut && h('p', `This list begins at ${clock(journal.knownFromMs)}. `, h('code', 'roster journal'), ' shows everything that this agent knows.')),
    filter('Filter changes', spanChoices()),
    problem(journal),
    found.length ? onePage(group(found), groups => list(journal, groups)) : wanted ? empty('Nothing matches the filter.') : nothing(journal),
  ];
}
