// Tells how to begin on an agent without services.

import {token} from './agent.js';
import {h} from './dom.js';
import {isCurrent, live} from './live.js';
import {copyable, section} from './parts.js';
import {showsPart} from './reads.js';
import {lookup} from './words.js';

export function beginning() {
  const {Services, Hosts, Wrong} = live.overview;
  if (Services.All > 0 || Wrong.some(({Kind}) => Kind === 'service') || !isCurrent() || token.get() || showsPart()) return null;
  const step = (text, ...commands) => h('li', h('p', text), commands.map(copyable));
  return section('How to begin', h('ol.card.steps',
    step(['Register a service, in a terminal on ', h('bdi', live.agent?.Node ?? 'this host'), '. It appears here at once.'],
      'roster register --name web --port 8080'),
    step('Or register a systemd unit, as root. Its service exists while the unit is active.', 'roster register --unit nginx --port 80'),
    step('Look it up.', lookup('web', live.agent?.Dns)),
    Hosts.All < 2 && step(['Add a host. As root, this prints a token for ', h('code', 'roster join'), ' there.'], 'roster invite')));
}
