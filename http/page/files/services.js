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
  TONE_OF_LEVEL, copyable, facts, filter, inCommon, joined, link, listOptions, listed, loaded, marked, meter, notWell, quiet, reason, section,
  share, since, table, tags, title, troubleChoice,
} from './parts.js';
import {catalogChanges, read} from './reads.js';
import {clock, count, number, sentence, shellWord} from './words.js';

const LOST_MAX = 3; // that are named

export function serviceTable(services) {
  return table(['Service.name', 'In service.number', 'Instances.gauge', 'Why.why', 'Tags.tags', 'Since.when'], services, service => {
    const tone = TONE_OF_LEVEL[service.Level];
    return [
      service.Name,
      marked(tone, link('services', service.Name)),
      share(service.Serving, service.Of, tone === 'failing' ? tone : 'plain'),
      [meter(service.Counts), quiet(notWell(service.Counts))],
      [reason(service.Why), service.Host && [' ', quiet('on ', link('hosts', service.Host))]],
      tags(service.Tags),
      since(service.SinceMs),
    ];
  });
}

function allServices() {
  const slot = read('services', `page/services${query(listOptions())}`, {when: catalogChanges});
  return [
    title(null, 'Services'),
    filter('Filter by name or tag', troubleChoice()),
    loaded(slot, list => listed(list, 'No service is registered.', serviceTable)),
  ];
}

function summary(service, line, census, losses) {
  const lost = losses.filter(({entry, toMs}) => entry && toMs === Infinity).slice(-LOST_MAX);
  const others = service && notWell(service.Counts);
  const isShort = line && (missingOf(line) > 0 || line.isNotice);
  return [
    service?.Of > 0 && h('p', `${number(service.Serving)} of ${count(service.Of, 'instance')} in service`, others && `; ${others}`,
      line?.Expected > 0 && `; ${number(line.Expected)} expected`, '.'),
    isShort && line.Why && h('p', h('bdi', sentence(line.Why)), '.'),
    lost.map(({entry}) => h('p', h('bdi', entry.ServiceID), ' on ', link('hosts', entry.Node), ` is gone since ${clock(entry.TimeMs)}.`)),
    isShort && line.Of === 0 && h('p', 'If it is gone on purpose: ', copyable(`roster expect ${asArgument(line.Name)} 0`)),
    census && h('p', inCommon(census.Common)),
  ];
}

const asArgument = name => (name.startsWith('-') ? '-- ' : '') + shellWord(name);
const isDnsTag = tag => /^[^._][^.]*$/.test(tag) && tag !== '*' && new TextEncoder().encode(tag).length < 64;

function dnsFacts(name, {HasDnsName}, serviceTags) {
  const {Domain, Dns} = live.agent ?? {};
  if (!Dns) return {'DNS names': live.agent && 'None here: this agent does not answer DNS.'};
  if (!HasDnsName) return {'DNS names': 'None: DNS cannot have this name. HTTP finds the service.'};
  const domain = Domain.replace(/\.$/, '');
  const named = (prefix, what) => h('div', h('code.command', `${prefix}.${domain}`), ' ', quiet(what));
  return {
    'DNS names': [
      named(`${name}.service`, 'all healthy instances'), named(`_${name}._tcp.service`, 'SRV: with their ports'), named(`${name}.one`, 'one of them'),
      serviceTags.filter(isDnsTag).map(tag => named(`${tag}.${name}.service`, 'those with this tag')),
    ],
    'Look it up': copyable(`roster resolve ${asArgument(`${name}.service.${domain}`)} SRV`),
  };
}

function about(name, service, list) {
  const lines = items => items.map(item => h('div', item));
  const followers = followersOf(name);
  return h('section.card.about', {key: 'about', 'aria-label': 'Names, checks and balancers'}, facts({
    ...dnsFacts(service?.Name ?? name, list, service?.Tags ?? []),
    Checks: service?.Of > 0 && (list.Checks.length ? lines(list.Checks.map(({Name, Kind}) => [h('bdi', Name), ' ', quiet(Kind)])) : 'None'),
    Versions: list.Versions.length > 0 && joined(list.Versions.map(({Name, Count}) => [h('bdi', Name), ' ', quiet(`on ${number(Count)}`)]), h('br')),
    Balancers: followers && (followers.length ? lines(followers) : 'None follows it'),
  }));
}

// The overview also knows a service that has no instances, but should.
function findLine(name) {
  const {Wrong, Notices = []} = live.overview;
  const isIt = line => line.Kind === 'service' && isSameName(line.Name, name);
  const notice = Notices.find(isIt);
  return Wrong.find(isIt) ?? (notice && {...notice, isNotice: true});
}

function oneService(name) {
  const when = (event, line) => event === 'service' && isSameName(line.Name, name);
  const journal = readJournal({service: name});
  const service = read('service', `page/services${query({service: name})}`, {when}).value?.Rows[0];
  const slot = read('instances', `page/instances${query({service: name, from: journal.knownFromMs, ...listOptions()})}`, {when});
  const line = findLine(name);
  const census = slot.value?.Census;
  const isKnown = Boolean(service || line);
  const tone = line && !line.isNotice ? TONE_OF_LEVEL[line.Level] : service?.Of > 0 ? TONE_OF_LEVEL[service.Level] : line ? 'notice' : 'unknown';
  return [
    title(isCurrent() ? tone : 'unknown', name, summary(service, line, census, findLosses(journal.all, missingOf(line)))),
    census && (isKnown || journal.all.length > 0) && timeline(journal, census, missingOf(line)),
    isKnown && slot.value?.Checks && about(name, service, slot.value), // A server of an earlier release sends no checks.
    section('Instances', filter('Filter by id, host, address, tag or version', troubleChoice()),
      loaded(slot, list => listed(list, 'This service has no instances.', rows => instanceTable(rows, 'Service')))),
    recentChanges(journal, name),
  ];
}

export const servicesView = name => (name ? oneService(name) : allServices());
