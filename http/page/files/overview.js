// The first view: is everything well? If not: what is wrong, since when, why, and what came before.

import {addressOf, here, query, varied} from './address.js';
import {token} from './agent.js';
import {isRelease, lane, laneSince, legend, scale, spanChoices} from './axis.js';
import {inWords, recentChanges, verbOf} from './changes.js';
import {h} from './dom.js';
import {readJournal} from './journal.js';
import {isCurrent, listen, live} from './live.js';
import {TONE_OF_LEVEL, command, inCommon, link, marked, quiet, reason, row, share, since, title} from './parts.js';
import {catalogChanges, read} from './reads.js';
import {clock, count, duration, number} from './words.js';

const COLUMNS = ['Name.name', 'In service.number', 'Time axis.axis', 'Why.why', 'Since.when'];
const LINES_MAX = 40; // of a group, until somebody asks for all
const RECOVERED_MAX = 8;
const SIZES_MAX = 10000;
const JUST_BEFORE_MS = 10 * 60000;
const AT_ONCE_MS = 1000; // The journal may note a release a moment after the failure that it caused.

// Returns the tone and the sentences that answer "is everything well?".
export function verdict() {
  const {state, overview} = live;
  if (state === 'refused') return {tone: 'unknown', text: 'You may not read the state of this cluster'};
  if (state === 'lost') return {tone: 'unknown', text: 'The state is unknown: the agent does not answer'};
  if (state === 'connecting') return {tone: 'unknown', text: 'Connecting…'};
  if (!isCurrent()) return {tone: 'unknown', text: 'The state is unknown: the core is unreachable'};
  // The agent's text begins with the services, even if they are well and hosts are not.
  const [first, ...others] = overview.Text.split(/(?<=\.) /).map(part => part.replace(/\.$/, ''));
  const isOfHosts = !overview.Well && others.length && !overview.Wrong.some(line => line.Kind === 'service');
  const [text, ...rest] = isOfHosts ? [others[0], first, ...others.slice(1)] : [first, ...others];
  const isBad = overview.Wrong.some(line => TONE_OF_LEVEL[line.Level] === 'failing');
  const tone = isBad ? 'failing' : !overview.Well ? 'warning' : overview.Services.All ? 'well' : 'unknown';
  return {tone, text, rest: rest.map(part => `${part}. `)};
}

function nameOf({Kind, Name}) {
  if (Kind === 'core') return h('a', {href: addressOf('core')}, 'core');
  return Kind === 'host' ? [quiet('host '), link('hosts', Name)] : link('services', Name);
}

const isDeed = entry => isRelease(entry) || entry.Kind === 'files' || entry.Kind === 'job' || (entry.Kind === 'key' && entry.By) ||
  (entry.Change === 'state' && ['draining', 'maintenance'].includes(entry.To));

// Names what failed first within the time axis, and the last thing that people did before that.
function story(overview, journal) {
  const recent = overview.Wrong.filter(line => line.SinceMs >= journal.fromMs);
  if (!recent.length) return null;
  const first = recent.reduce((a, b) => (b.SinceMs < a.SinceMs ? b : a));
  const endOf = entry => first.SinceMs + (entry.Change === 'changed' && entry.Service === first.Name ? AT_ONCE_MS : 0);
  const before = journal.all.filter(entry => isDeed(entry) && entry.TimeMs < endOf(entry) && entry.TimeMs > first.SinceMs - JUST_BEFORE_MS);
  // The drain of a host also drains its instances: name the host.
  const last = before.findLast(entry => entry.Kind === 'host' && entry.TimeMs > before.at(-1).TimeMs - AT_ONCE_MS) ?? before.at(-1);
  const own = before.findLast(entry => entry.Service === first.Name && entry.Change === 'changed');
  const deeds = [...new Set([last, own])].filter(Boolean).map(deed => {
    const gap = first.SinceMs - deed.TimeMs;
    const detail = deed.Change !== 'registered' && deed.Reason;
    return h('div', inWords(deed), detail && [' (', h('bdi', detail), ')'], gap < AT_ONCE_MS ? ', at the same time' : `, ${duration(gap)} earlier`);
  });
  return [
    h('li.first', h('b', recent.length > 1 ? 'First' : 'Began'),
      h('span', nameOf(first), ` at ${clock(first.SinceMs)}`, first.Why && [': ', reason(first.Why)])),
    deeds.length > 0 && h('li.before', h('b', 'Just before'), h('div', deeds)),
  ];
}

function why(line, census) {
  return [
    reason(line.Why), line.Kind === 'service' && line.Host && [' ', quiet('on ', link('hosts', line.Host))],
    line.UntilMs > 0 && [' ', quiet(`until ${clock(line.UntilMs)}`)],
    census && inCommon(census.Common),
    line.Finding !== 'check_failed' && [...Map.groupBy(line.Evidence, ({Says}) => Says)].slice(0, 3).map(([says, witnesses]) =>
      h('span.evidence', `Seen from ${witnesses.map(({By}) => By).join(', ')}: `, h('bdi', says))),
    line.Level === 'off' && line.Kind === 'host' && h('span.evidence', command(line.Next)),
  ];
}

function lineRow(line, tone, {journal, censuses, entriesOf}) {
  const isService = line.Kind === 'service';
  const census = isService && censuses.get(line.Name);
  return row(COLUMNS, `${line.Kind} ${line.Name}`, [
    marked(tone, nameOf(line)),
    isService && share(line.Serving, line.Of, tone === 'failing' ? tone : 'plain'),
    isService ? lane(journal, entriesOf.get(line.Name) ?? [], census?.Steady, line.Of) : laneSince(journal, tone, line.SinceMs),
    why(line, census),
    since(line.SinceMs),
  ]);
}

function group(heading, rows) {
  return rows.length > 0 && h('tbody', {key: heading}, h('tr.group', h('th', {colspan: COLUMNS.length, scope: 'rowgroup'}, heading)), rows);
}

function lineGroup(heading, lines, toneOf, context) {
  const shown = here().options.all ? lines : lines.slice(0, LINES_MAX);
  const rows = shown.map(line => lineRow(line, toneOf(line), context));
  if (shown.length < lines.length) {
    rows.push(h('tr', h('td', {colspan: COLUMNS.length}, h('a', {href: varied({all: 1})}, `Show ${number(lines.length - shown.length)} more`))));
  }
  return group(heading, rows);
}

// The stream tells the size of each service that changes. Only the others have to be read.
const sizes = new Map();

listen((name, line) => {
  if (name === 'reset' || name === 'forget' || sizes.size > SIZES_MAX) sizes.clear();
  if (name === 'service') sizes.set(line.Name, line);
});

function readSizes(names) {
  const missing = new URLSearchParams(names.filter(name => !sizes.has(name)).map(name => ['service', name]));
  const rows = missing.size ? read('sizes', `page/services?${missing}`).value?.Rows : [];
  return name => sizes.get(name) ?? rows?.find(service => service.Name === name) ?? {};
}

// Services that have changed and are well: a release or a short failure may explain the others.
function recovered(overview, {journal, entriesOf}) {
  if (overview.LeftOut > 0 || !isCurrent()) return null; // Any service may be ill then.
  const listed = new Set([...overview.Wrong, ...overview.OnPurpose].map(line => line.Name));
  const isNews = entry => entry.TimeMs >= journal.fromMs && !['draining', 'maintenance'].includes(entry.To);
  const changed = [...entriesOf].filter(([name, entries]) => name && !listed.has(name) && isNews(entries.at(-1)));
  changed.sort(([, a], [, b]) => b.at(-1).TimeMs - a.at(-1).TimeMs);
  const newest = changed.slice(0, RECOVERED_MAX);
  const sizeOf = readSizes(newest.map(([name]) => name));
  return group('Changed lately', newest.map(([name, entries]) => {
    const {Serving, Of = 0} = sizeOf(name);
    const last = entries.at(-1);
    const [tone, words] = verbOf(last);
    return row(COLUMNS, name, [
      marked(last.Change === 'gone' ? tone : 'none', link('services', name)),
      Of > 0 && share(Serving, Of, 'plain'),
      lane(journal, entries, null, Of),
      quiet(h('bdi', last.ServiceID), ' ', words),
      since(last.TimeMs),
    ]);
  }));
}

function board(overview, context) {
  const groups = [
    lineGroup('What is wrong', overview.Wrong, line => TONE_OF_LEVEL[line.Level], context),
    lineGroup('Will go wrong', overview.Soon, () => 'warning', context),
    lineGroup('Out of service on purpose', overview.OnPurpose, () => 'drained', context),
    recovered(overview, context),
  ].filter(Boolean);
  const head = COLUMNS.map(column => column.split('.')).map(([heading, kind]) =>
    h('th', {scope: 'col', class: kind}, kind === 'axis' ? scale(context.journal) : heading));
  return h('section', {key: 'board', 'aria-label': 'State and history'},
    groups.length > 0 && h('div.card', h('table.board', h('thead', h('tr', head)), groups)),
    overview.LeftOut > 0 && h('p.more', `${count(overview.LeftOut, 'more line')} did not fit. See all `,
      h('a', {href: addressOf('services', '', {trouble: 'yes'})}, 'services'), ' and ', h('a', {href: addressOf('hosts', '', {trouble: 'yes'})}, 'hosts'), ' that are not well.'),
    h('div.below', groups.length > 0 && legend(), spanChoices()));
}

export function overviewView() {
  const {overview} = live;
  const {tone, text, rest} = verdict();
  const journal = readJournal();
  const hasNoted = overview.Wrong.length + overview.OnPurpose.length > 0;
  const causes = hasNoted && read('causes', `page/causes${query({from: journal.knownFromMs})}`, {when: catalogChanges}).value;
  const context = {
    journal,
    censuses: new Map(causes?.Services?.map(census => [census.Name, census])),
    entriesOf: Map.groupBy(journal.all, entry => entry.Service),
  };
  const illServices = causes?.Services?.filter(({Counts}) => Counts.failing + Counts.held > 0).length;
  const common = causes?.Complete && illServices > 1 && inCommon(causes.All.Common);
  const findings = [story(overview, journal), common && h('li', h('b', 'In common'), common)].filter(Boolean);
  return [
    h(`div.verdict.${tone}`, {key: 'verdict'}, title(tone, text,
      h('p', rest, isCurrent() && token.get() && 'This counts only what your token may read.'),
      findings.length > 0 && h('ul.story', findings))),
    board(overview, context),
    recentChanges(journal),
  ];
}
