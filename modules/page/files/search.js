// The view of a search: the services, hosts, instances and keys that a text names.

import {addressOf, here, query} from './address.js';
import {h} from './dom.js';
import {hostTable} from './hosts.js';
import {instanceTable} from './instances.js';
import {keyTable} from './keys.js';
import {empty, loaded, none, section, title} from './parts.js';
import {catalogChanges, read} from './reads.js';
import {serviceTable} from './services.js';
import {number} from './words.js';

const SHOWN_MAX = 20; // of each kind

const KINDS = [
  ['Services', 'services', serviceTable],
  ['Hosts', 'hosts', hostTable],
  ['Instances', 'instances', instanceTable],
  ['Keys', 'keys', keyTable],
];

function results(heading, list, tableOf, slot, q) {
  if (slot.error?.status === 403 || slot.value?.Total === 0) return null;
  return section(heading, loaded(slot, ({Total, Rows}) => [
    tableOf(Rows.slice(0, SHOWN_MAX)),
    Total > SHOWN_MAX && h('p.more', h('a', {href: addressOf(list, '', {q})}, `All ${number(Total)} ${list}`)),
  ]));
}

export function searchView() {
  const q = (here().options.q ?? '').trim().slice(0, 2000);
  if (!q) return [title(null, 'Search'), empty('Type a name, a tag or an address, or paste a line of a log.')];
  const sections = KINDS.map(([heading, list, tableOf]) =>
    results(heading, list, tableOf, read(list, `page/${list}${query({q})}`, {when: list === 'keys' ? null : catalogChanges}), q));
  return [title(null, 'Search'), sections.some(Boolean) ? sections : none('No service, host, instance or key matches.')];
}
