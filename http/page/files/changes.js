// The journal in words: the view "Changes", and the short list below other views.

import {addressOf, here} from './address.js';
import {spanChoices} from './axis.js';
import {h} from './dom.js';
import {readJournal, spanMinutes} from './journal.js';
import {empty, filter, link, mark, none, note, onePage, quiet, reason, section, title} from './parts.js';
import {clock, count} from './words.js';

const RECENT_MAX = 10;
const TOGETHER_MS = 10000;

const STATES = {
  critical: ['failing', 'fails'],
  warning: ['warning', 'warns'],
  passing: ['well', 'is well again'],
  draining: ['drained', 'is drained'],
  maintenance: ['drained', 'is in maintenance'],
  'in service': ['well', 'is in service again'],
};
const CHANGES = {
  registered: ['release', 'was registered'],
  changed: ['release', 'was changed'],
  held: ['failing', 'is held'],
  drained: ['drained', 'was drained'],
  undrained: ['well', 'was undrained'],
};

// Returns [tone, words].
export function verbOf(entry) {
  const {Change, To, Kind, Reason} = entry;
  if (Change === 'state' && Object.hasOwn(STATES, To)) return STATES[To];
  if (Change === 'gone') return [Reason.includes('session') ? 'warning' : 'none', 'is gone'];
  if (Change === 'registered' && Kind === 'host') return ['none', 'is here'];
  if (Object.hasOwn(CHANGES, Change) && (Kind === 'instance' || Kind === 'host')) return CHANGES[Change];
  return ['none', [Change || entry.Request, entry.From && ` from ${entry.From}`, To && `${entry.From ? ' to' : ':'} ${To}`]];
}

function subjectOf({Kind, Service, ServiceID, Node, Key}) {
  if (Service) return link('services', Service);
  if (Kind === 'instance') return h('bdi', ServiceID);
  if (Kind === 'host') return ['host ', link('hosts', Node)];
  if (Kind === 'key') return ['key ', link('key', Key)];
  if (Kind === 'files') return ['files ', link('files', Key)];
  if (Kind === 'job') return ['job ', h('a', {href: addressOf('jobs', '', {q: Key})}, Key)];
  return [Kind, (Key || Node) && [' ', h('bdi', Key || Node)]];
}

export const inWords = entry => [subjectOf(entry), ' ', verbOf(entry)[1]];

// Joins entries that say the same about several instances of a service. The newest group is first.
function group(entries, max = Infinity) {
  const groups = [];
  const open = new Map();
  for (const entry of entries.toReversed()) {
    const why = entry.Change === 'registered' ? '' : entry.Reason.replace(/^check \S+/, '');
    const same = entry.Service && JSON.stringify([entry.Service, entry.Change, entry.To, entry.By, why]);
    const known = same && open.get(same);
    if (known && known.entry.TimeMs - entry.TimeMs < TOGETHER_MS && !known.instances.has(entry.instance)) {
      known.instances.add(entry.instance);
      continue;
    }
    if (groups.length === max) break;
    groups.push({entry, instances: new Set([entry.instance])});
    open.set(same, groups.at(-1));
  }
  return groups;
}

function item({entry, instances}) {
  const where = instances.size > 1 ? count(instances.size, 'instance')
    : entry.Kind === 'instance' && [entry.Service && [h('bdi', entry.ServiceID), ' '], 'on ', link('hosts', entry.Node)];
  const isPlain = (entry.Change === 'registered' && entry.Kind === 'instance') || /^check \S+$/.test(entry.Reason);
  const why = isPlain ? '' : entry.Reason;
  return h('li', {key: entry.id}, h('time', clock(entry.TimeMs)), mark(verbOf(entry)[0], ''),
    h('span', h('span.what', inWords(entry)), where && quiet(' · ', where), why && [quiet(' · '), reason(why)],
      entry.By && quiet(' · by ', h('bdi', entry.By))));
}

const list = groups => h('ol.card.changes', groups.map(item));
const problem = journal => journal.error && note('warning', 'The journal cannot be read. ', journal.error.message);
const nothing = journal => (journal.isRead ? none('Nothing has changed in this time.') : !journal.error && empty('Reading…'));

export function recentChanges(journal, name = '') {
  const more = addressOf('changes', name, {minutes: spanMinutes()});
  return section('Latest changes', problem(journal), journal.entries.length ? list(group(journal.entries, RECENT_MAX)) : nothing(journal),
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
      isCut && h('p', `This list begins at ${clock(journal.knownFromMs)}. `, h('code', 'roster journal'), ' has all that this agent knows.')),
    filter('Filter changes', spanChoices()),
    problem(journal),
    found.length ? onePage(group(found), list) : wanted ? empty('Nothing matches the filter.') : nothing(journal),
  ];
}
