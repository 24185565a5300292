// The views of all services, and of one.

import {query} from './address.js';
import {timeline} from './axis.js';
import {followersOf} from './balancers.js';
import {recentChanges} from './changes.js';
import {h} from './dom.js';
import {instanceTable} from './instances.js';
import {isSameName, readJournal} from './journal.js';
import {isCurrent, live} from './live.js';
import {findLosses, missingOf} from './losses.js';
import {
  PAGE_ROWS, TONE_OF_LEVEL, command, copyable, facts, filter, inCommon, joined, link, listOptions, listed, loaded, marked, meter, none, notWell,
  note, quiet, reasonOn, section, share, since, table, tags, title, troubleChoice,
} from './parts.js';
import {catalogChanges, read} from './reads.js';
import {clock, count, duration, lookup, number, sentence} from './words.js';

const LOST_MAX = 3; // that are named

export function serviceTable(services) {
  return table(['Service.name', 'In service.number', 'Instances.gauge', 'Why.why', 'Tags.tags', 'Since.when'], services, service => {
    const tone = TONE_OF_LEVEL[service.Level];
    return [
      service.Name,
      marked(tone, link('services', service.Name)),
      share(service.Serving, Math.max(service.Of, service.Expected ?? 0), tone === 'failing' ? tone : 'plain'),
      service.Of > 0 && [meter(service.Counts), quiet(notWell(service.Counts))],
      reasonOn(service),
      tags(service.Tags ?? []),
      since(service.SinceMs),
    ];
  });
}

// The catalog has no service without instances, so the overview's lines for them come before its first page.
function withMissed({Total, Rows}) {
  const {q = '', offset} = listOptions();
  const isMissed = line => line.Kind === 'service' && line.Of === 0 && !line.Problem && line.Name.toLowerCase().includes(q.trim().toLowerCase());
  const missed = offset ? [] : live.overview.Wrong.filter(isMissed).filter(line => !Rows.some(({Name}) => Name === line.Name));
  return {Total: Total || missed.length, Rows: [...missed, ...Rows]};
}

function allServices() {
  const slot = read('services', `page/services${query(listOptions())}`, {when: catalogChanges});
  return [
    title(null, 'Services'),
    filter('Filter by name or tag', troubleChoice()),
    loaded(slot, list => listed(withMissed(list), 'No services are registered.', serviceTable)),
  ];
}

function summary(service, lines, census, losses) {
  const lost = losses.filter(({entry, toMs}) => entry && toMs === Infinity).slice(-LOST_MAX);
  const others = service && notWell(service.Counts);
  const untold = lines.filter(line => line.Problem || missingOf(line) > 0); // No instance's row says these.
  return [
    service && h('p', `${number(service.Serving)} of ${count(service.Of, 'instance')} in service`, others && `; ${others}`,
      service.Expected > 0 && `; ${number(service.Expected)} expected`, '.'),
    untold.map(({Why, Host, Next}) => [
      Why && h('p', reasonOn({Why: sentence(Why), Host})),
      Next.startsWith('roster expect ') && h('p', 'If it is gone on purpose: ', copyable(Next)),
    ]),
    lost.map(({entry}) => h('p', h('bdi', entry.ServiceID), ' on ', link('hosts', entry.Node), ` has been gone since ${clock(entry.TimeMs)}.`)),
    census && h('p', inCommon(census.Common)),
  ];
}

const isDnsTag = tag => tag.split('.').every(part => /^[^_]/.test(part) && part !== '*' && new TextEncoder().encode(part).length < 64);

function dnsFacts(name, {HasDnsName, VirtualAddress}, serviceTags) {
  const {Domain, Dns} = live.agent ?? {};
  if (!Dns) return {'DNS names': live.agent && 'None here: this agent does not answer DNS.'};
  if (!HasDnsName) return {'DNS names': 'None: this name is not valid in DNS. HTTP finds the service.'};
  const domain = Domain.replace(/\.$/, '');
  const named = (prefix, what) => h('div', h('code.command', `${prefix}.${domain}`), ' ', quiet(what));
  return {
    'DNS names': [
      named(`${name}.service`, 'all healthy instances'), named(`_${name}._tcp.service`, 'SRV: with their ports'), named(`${name}.one`, 'one of them'),
      VirtualAddress && named(`${name}.virtual`, `${VirtualAddress}, which never changes; only for programs on this host`),
      serviceTags.filter(isDnsTag).map(tag => named(`${tag}.${name}.service`, 'those with this tag')),
    ],
    'Look it up': copyable(lookup(name, Dns)),
  };
}

function about(name, service, list) {
  const lines = items => items.map(item => h('div', item));
  const followers = followersOf(name);
  return h('section.card.about', {key: 'about', 'aria-label': 'Names, checks and balancers'}, facts({
    ...dnsFacts(service?.Name ?? name, list, service?.Tags ?? []),
    Checks: service?.Of > 0 && (list.Checks.length ? lines(list.Checks.map(({Name, Kind}) => [h('bdi', Name), ' ', quiet(Kind)])) : 'None'),
    Versions: list.Versions.length > 0 && joined(list.Versions.map(({Name, Count}) => [h('bdi', Name), ' ', quiet(`on ${number(Count)}`)]), h('br')),
    Balancers: followers && (followers.length ? lines(followers) : 'No balancer uses this service'),
  }));
}

// Each request makes every host list its connections, so it is seldom repeated.
function clientsOf(name) {
  const slot = read('clients', `clients/${encodeURIComponent(name)}`, {everyMs: 30000});
  const cellsOf = ({Node, Unit, User, Connections}) =>
    [`${Node} ${Unit} ${User}`, link('hosts', Node), User ? h('bdi', Unit) : quiet('others'), h('bdi', User), number(Connections)];
  const askingCellsOf = ({Node, Sink, By, AgoSeconds}) =>
    [`${Node} ${Sink ?? By}`, link('hosts', Node), h('bdi', By ?? `sink ${Sink}`), By ? `${duration(1000 * AgoSeconds)} ago` : 'follows it now'];
  return section('Clients', loaded(slot, ({Clients, Why, Sinks = [], Lookups = [], Unseen}) => [
    Why && note('unknown', sentence(Why), '.'),
    Clients.length ? table(['Host.name', 'Unit.labelled', 'User.labelled', 'Connections.number'], Clients.slice(0, PAGE_ROWS), cellsOf)
      : !Why && none('No program has an open connection now.'),
    Clients.length > PAGE_ROWS && h('p', `${number(Clients.length - PAGE_ROWS)} more: `, command('roster services NAME --clients'), ' lists all.'),
    Sinks.length + Lookups.length > 0 && table(['Host.name', 'Asks by.labelled', 'Last.labelled'], [...Sinks, ...Lookups].slice(0, PAGE_ROWS), askingCellsOf),
    Unseen && h('p', quiet(Unseen)),
  ]));
}

// The overview also knows a service that has no instances, but should.
function findLines(name) {
  const {Wrong, OnPurpose, Notices = []} = live.overview;
  const pick = (lines, tone) => lines.filter(line => line.Kind === 'service' && isSameName(line.Name, name))
    .map(line => ({...line, tone: tone ?? TONE_OF_LEVEL[line.Level]}));
  return [...pick(Wrong), ...pick(OnPurpose, 'drained'), ...pick(Notices, 'notice')];
}

function oneService(name) {
  const when = (event, line) => event === 'service' && isSameName(line.Name, name);
  const journal = readJournal({service: name});
  const service = read('service', `page/services${query({service: name})}`, {when}).value?.Rows[0];
  const slot = read('instances', `page/instances${query({service: name, from: journal.knownFromMs, ...listOptions()})}`, {when});
  const lines = findLines(name);
  const missing = missingOf(lines.find(line => !line.Problem && line.tone !== 'drained'));
  const census = slot.value?.Census;
  const isKnown = Boolean(service) || lines.length > 0;
  const tone = lines.find(line => !service || line.tone !== 'notice')?.tone ?? TONE_OF_LEVEL[service?.Level];
  return [
    title((isCurrent() && tone) || 'unknown', name, summary(service, lines, census, findLosses(journal.all, missing))),
    census && (isKnown || journal.all.length > 0) && timeline(journal, census, missing),
    isKnown && slot.value?.Checks && about(name, service, slot.value), // A server of an earlier release sends no checks.
    section('Instances', filter('Filter by id, host, address, tag or version', troubleChoice()),
      loaded(slot, list => listed(list, 'This service has no instances.', rows => instanceTable(rows, 'Service')))),
    service?.Of > 0 && clientsOf(name),
    recentChanges(journal, name),
  ];
}

export const servicesView = name => (name ? oneService(name) : allServices());
