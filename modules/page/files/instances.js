// The table of instances, for a service, a host or a search. A row opens to show its checks.

import {here, query, replaceAddress, varied} from './address.js';
import {drainButton} from './dialogs.js';
import {h} from './dom.js';
import {
  TONE_OF_STATE, empty, facts, filter, link, listOptions, listed, loaded, quiet, reason, row, since, status, tableHead, tags,
  title, troubleChoice,
} from './parts.js';
import {catalogChanges, read} from './reads.js';
import {clock} from './words.js';

const TONE_OF_CHECK = {critical: 'failing', warning: 'warning', passing: 'well'};

const keyOf = ({Service, ID, Host}) => `${Service}/${ID}@${Host}`;

function details({Service, Host, ID}) {
  const when = (name, line) => name === 'service' && line.Name === Service;
  const slot = read(`details ${keyOf({Service, Host, ID})}`, `page/instances${query({service: Service, host: Host, id: ID})}`,
    {when, everyMs: 5000});
  return loaded(slot, ({Rows: [instance]}) => (!instance ? empty('This instance is gone.') : [
    facts({
      'In DNS answers': [instance.Answered ? 'yes' : 'no', instance.AnsweredWhy !== instance.Why && instance.AnsweredWhy && [': ', h('bdi', instance.AnsweredWhy)]],
      Tags: instance.Tags.length > 0 && tags(instance.Tags),
      Metadata: Object.keys(instance.Meta).length > 0 && tags(Object.entries(instance.Meta).map(pair => pair.join(' = '))),
    }),
    instance.Checks.length ? instance.Checks.map(check => h('div.check', {key: check.ID},
      status(TONE_OF_CHECK[check.Status], check.Status), ' ', h('bdi', check.Name || check.ID),
      check.Name && check.Name !== check.ID && [' ', quiet(h('bdi', check.ID))], check.Output && h('pre', {tabindex: 0}, check.Output)))
      : h('p.quiet', 'It has no checks.'),
  ]));
}

// `without`: the column that all rows share, "Service" or "Host".
export function instanceTable(instances, without) {
  const has = field => instances.some(instance => instance[field]);
  const cells = {
    'Instance.name': (instance, isOpen) => h('button.opener', {
      type: 'button', 'aria-expanded': String(isOpen), onclick: () => replaceAddress(varied({open: isOpen ? '' : keyOf(instance)})),
    }, h('bdi', instance.ID)),
    State: ({State}) => status(TONE_OF_STATE[State], State),
    'Service.other': without !== 'Service' && (({Service}) => link('services', Service)),
    'Host.other': without !== 'Host' && (({Host}) => link('hosts', Host)),
    'Zone.labelled': has('Zone') && without !== 'Host' && (({Zone}) => Zone),
    'Version.labelled': has('Version') && (({Version}) => Version),
    'Address.address': ({Address}) => Address,
    'Share.labelled': has('Share') && (({Share}) => `${Number((Share ?? 0).toPrecision(3))} %`),
    'Why.why': ({Why, UntilMs}) => [reason(Why), UntilMs > 0 && [' ', quiet(`until ${clock(UntilMs)}`)]],
    'Since.when': ({SinceMs}) => since(SinceMs),
    'Action.action': ({Host, ID, Drained, MayDrain}) => drainButton({host: Host, id: ID, isDrained: Drained, mayDrain: MayDrain}),
  };
  const columns = Object.keys(cells).filter(column => cells[column]);
  const {open} = here().options;
  return h('div.card', h('table.instances', tableHead(columns), h('tbody', instances.map(instance => {
    const isOpen = open === keyOf(instance);
    return [
      row(columns, keyOf(instance), columns.map(column => cells[column](instance, isOpen))),
      isOpen && h('tr.details', {key: 'details'}, h('td', {colspan: columns.length}, details(instance))),
    ];
  }))));
}

// All instances of the cluster, for a search that finds many.
export function instancesView() {
  const slot = read('instances', `page/instances${query(listOptions())}`, {when: catalogChanges});
  return [
    title(null, 'Instances'),
    filter('Filter by id or address', troubleChoice()),
    loaded(slot, list => listed(list, 'No instance is registered.', instanceTable)),
  ];
}
