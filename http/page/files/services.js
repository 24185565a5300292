// The views of all services, and of one.

import {query} from './address.js';
import {timeline} from './axis.js';
import {recentChanges} from './changes.js';
import {h} from './dom.js';
import {instanceTable} from './instances.js';
import {readJournal} from './journal.js';
import {isCurrent} from './live.js';
import {
  TONE_OF_LEVEL, filter, inCommon, link, listOptions, listed, loaded, marked, meter, notWell, quiet, reason, section, share, since,
  table, tags, title, troubleChoice,
} from './parts.js';
import {catalogChanges, read} from './reads.js';
import {count, number} from './words.js';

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

function summary(service, census) {
  const others = notWell(service.Counts);
  return [
    h('p', `${number(service.Serving)} of ${count(service.Of, 'instance')} in service`, others && `; ${others}`, '.'),
    census && h('p', inCommon(census.Common)),
  ];
}

function oneService(name) {
  const when = (event, line) => event === 'service' && line.Name.toLowerCase() === name.toLowerCase();
  const journal = readJournal({service: name});
  const service = read('service', `page/services${query({service: name})}`, {when}).value?.Rows[0];
  const slot = read('instances', `page/instances${query({service: name, from: journal.knownFromMs, ...listOptions()})}`, {when});
  const census = service && slot.value?.Census;
  return [
    title(service && isCurrent() ? TONE_OF_LEVEL[service.Level] : 'unknown', name, service && summary(service, census)),
    census && timeline(journal, census),
    section('Instances', filter('Filter by id, host, address, tag or version', troubleChoice()),
      loaded(slot, list => listed(list, 'This service has no instances that you may read.', rows => instanceTable(rows, 'Service')))),
    recentChanges(journal, name),
  ];
}

export const servicesView = name => (name ? oneService(name) : allServices());
