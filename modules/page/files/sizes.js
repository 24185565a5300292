// How many instances services have. The stream tells that of each one that changes; only the others are read.

import {repaint} from './dom.js';
import {listen} from './live.js';
import {read} from './reads.js';

const SIZES_MAX = 10000;
const ASKED_MAX = 50; // names in one request
const QUERY_MAX = 4000;

const sizes = new Map();

listen((name, line) => {
  if (name === 'reset' || name === 'forget' || sizes.size > SIZES_MAX) sizes.clear();
  if (name === 'service') sizes.set(line.Name, line);
});

// Returns a function from a name to {Serving, Of}; to nothing while that is unknown.
export function readSizes(slotName, names) {
  const missing = new URLSearchParams();
  for (const name of new Set(names)) {
    if (!sizes.has(name) && missing.size < ASKED_MAX && String(missing).length < QUERY_MAX) missing.append('service', name);
  }
  const slot = missing.size > 0 && read(slotName, `page/services?${missing}`);
  if (slot && slot.readAt > 0 && !slot.error && !slot.isOutdated && !slot.running) {
    for (const name of missing.values()) sizes.set(name, slot.value.Rows.find(service => service.Name === name) ?? {});
    repaint(); // More may be missing.
  }
  return name => sizes.get(name) && {Serving: 0, Of: 0, ...sizes.get(name)};
}
