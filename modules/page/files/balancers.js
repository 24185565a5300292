// The view of the balancers: do they follow the catalog?

import {addressOf, query} from './address.js';
import {h} from './dom.js';
import {live} from './live.js';
import {empty, joined, link, listed, loaded, marked, offset, quiet, section, since, status, table, title} from './parts.js';
import {read} from './reads.js';
import {clock, count, number} from './words.js';

const FOLLOWERS_MAX = 6; // in the view of a service
const FAILING = 'sinks fail: '; // how release 0.3.0 names them

// Returns "host name" of each failing balancer.
export function failingBalancers() {
  const namesIn = line => (line.Why.startsWith(FAILING) ? line.Why.slice(FAILING.length).split(', ') : [line.About]);
  const lines = live.overview.Wrong.filter(line => line.Problem === 'sink_failing');
  return lines.flatMap(line => namesIn(line).map(name => `${line.Host} ${name}`));
}

const followed = services => joined(services.map(name => (name.endsWith('*') ? h('bdi', name) : link('services', name))));

function stateOf(sink) {
  if (sink.Error || sink.Stopped) return ['failing', 'failing'];
  if (sink.Live === 0) return ['warning', 'waiting'];
  if (sink.Live !== sink.Wanted) return ['warning', 'behind'];
  return ['well', sink.Confirmed ? 'live' : 'written'];
}

function remarks(sink) {
  if (sink.Error) return [h('bdi', sink.Error), sink.NextTry > 0 && [' ', quiet(`next try at ${clock(sink.NextTry)}`)]];
  const leftOut = sink.LeftOut > 0 && `${count(sink.LeftOut, 'instance')} left out`;
  return [sink.Note, leftOut, sink.Unknown.length > 0 && `not registered: ${sink.Unknown.join(', ')}`].filter(Boolean).join('; ');
}

function ownTable(sinks) {
  if (!sinks.length) return empty('This host has no balancers.');
  return table(['Balancer.name', 'Kind', 'Follows.other', 'State', 'Why.why', 'Last update.when'], sinks, sink => [
    sink.Name, marked(stateOf(sink)[0], h('bdi', sink.Name)), sink.Kind, followed(sink.Services), status(...stateOf(sink)), remarks(sink),
    since(sink.LiveSince),
  ]);
}

function clusterTable(sinks) {
  const failing = failingBalancers();
  return table(['Balancer.name', 'Host', 'Follows.labelled', 'Why.why'], sinks, ({Host, Name, Services}) => {
    const fails = failing.includes(`${Host} ${Name}`);
    return [`${Host} ${Name}`, marked(fails ? 'failing' : 'none', h('bdi', Name)), link('hosts', Host), followed(Services),
      fails && ['It fails. ', h('code', 'roster sinks'), ' on its host says why.']];
  });
}

// Returns the balancers that follow the service, in words; nothing while they are unknown.
export function followersOf(service) {
  const list = read('balancers', `page/balancers${query({service})}`, {everyMs: 10000}).value;
  if (!list) return null;
  const failing = failingBalancers();
  const named = list.Rows.slice(0, FOLLOWERS_MAX).map(({Host, Name}) =>
    [h('bdi', Name), quiet(' on ', link('hosts', Host)), failing.includes(`${Host} ${Name}`) && [' ', status('failing', 'fails')]]);
  return list.Total > named.length ? [...named, h('a', {href: addressOf('balancers')}, `${number(list.Total - named.length)} more`)] : named;
}

export function balancersView() {
  const all = read('balancers', `page/balancers${query({offset: offset()})}`, {everyMs: 10000});
  return [
    title(null, 'Balancers'),
    section(`On ${live.agent?.Node ?? 'this host'}`, loaded(read('sinks', 'sinks', {everyMs: 2000}), ownTable)),
    section('On all hosts', loaded(all, list => listed(list, 'No host has a balancer.', clusterTable))),
  ];
}
