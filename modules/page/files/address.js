// The address of a view: #/services/web?minutes=60.

import {repaint} from './dom.js';

function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // Somebody typed a lone %.
  }
}

// Returns "?a=1&b=2", without empty values.
export function query(values) {
  const text = new URLSearchParams(Object.entries(values).filter(([, value]) => value)).toString();
  return text && `?${text}`;
}

export function here() {
  const [, view, name = '', options] = /^#?\/?([^/?]*)(?:\/([^?]*))?(.*)$/s.exec(location.hash);
  return {view: view || 'overview', name: decode(name), options: Object.fromEntries(new URLSearchParams(options))};
}

export function addressOf(view, name = '', options = {}) {
  const path = name && `/${encodeURIComponent(name).replaceAll('%2F', '/')}`;
  return `#/${view}${path}${query(options)}`;
}

// The current view with other options.
export function varied(changes) {
  const {view, name, options} = here();
  return addressOf(view, name, {...options, ...changes});
}

// Changes the address without a new entry in the browser's history.
export function replaceAddress(address) {
  history.replaceState(history.state, '', address);
  repaint();
}
