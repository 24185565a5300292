// Follows the agent's event stream while the tab is visible, and knows whether the page is current.
//
// The stream is the tab's only long connection. A short request every two seconds finds an agent
// that hangs, and a token that has expired: the stream shows neither.

import {Failure, explain, isTooLarge, open, piecesOf, request, tooLarge} from './agent.js';
import {repaint} from './dom.js';
import {now, setClock} from './words.js';

const PULSE_MS = 2000;
const PULSE_PATIENCE_MS = 4000;
const SILENCE_MAX_MS = 25000; // The agent sends something every 15 seconds.
const RETRY_MS = 1000;
const RETRY_REFUSED_MS = 5000;

export const live = {
  state: 'connecting', // or 'live', 'lost', 'refused'
  why: '',
  overview: null,
  agent: null, // its name, and who it thinks we are
  heardMs: 0,
};

// Whether the page knows the present state of the cluster.
export const isCurrent = () => live.state === 'live' && live.overview.Core.Reachable;

const listeners = [];

// `listener(name, data)` gets the stream's events, "reset" whenever some may have been missed, and
// "forget" when the caller may no longer see what was read.
export const listen = listener => listeners.push(listener);

function tell(name, data) {
  for (const listener of listeners) listener(name, data);
  repaint();
}

function pause(ms, signal) {
  return new Promise(resolve => {
    const end = () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal.addEventListener('abort', end);
  });
}

function take(event, connection) {
  const name = /^event: (.*)$/m.exec(event)?.[1];
  if (!name) return;
  const data = JSON.parse(/(?:^|\n)data: ([^\n]*)/.exec(event)[1]);
  if (name === 'overview') {
    if (!data.Core || !data.Wrong) throw new SyntaxError();
    Object.assign(live, {state: 'live', why: '', overview: data});
    if (!connection.hasBegun) tell('reset');
    connection.hasBegun = true;
  }
  tell(name, data);
}

async function readStream(connection) {
  let rest = '';
  for await (const piece of piecesOf(await open('events', connection.signal))) {
    connection.heardAt = performance.now();
    live.heardMs = now();
    const events = (rest + piece).split('\n\n');
    rest = events.pop();
    if (isTooLarge(rest)) throw tooLarge();
    for (const event of events) take(event, connection);
  }
  if (!connection.hasBegun) throw new Failure('The agent has closed the event stream');
}

async function feelPulse(connection) {
  const {signal} = connection;
  while (!signal.aborted) {
    const agent = await request('page/pulse', {signal, patience: PULSE_PATIENCE_MS});
    setClock(agent.NowMs);
    Object.assign(live, {agent, heardMs: now()});
    const silenceMax = connection.hasBegun ? SILENCE_MAX_MS : 2 * PULSE_PATIENCE_MS;
    if (performance.now() - connection.heardAt > silenceMax) throw new Failure('The event stream is silent');
    repaint();
    await pause(PULSE_MS, signal);
  }
}

function forget() {
  Object.assign(live, {overview: null, agent: null});
  tell('forget');
}

function fail(failure) {
  const isRefused = failure.status === 401 || failure.status === 403;
  Object.assign(live, {state: isRefused ? 'refused' : 'lost', why: failure.message});
  if (isRefused) forget();
  repaint();
}

async function follow(stopped) {
  while (!stopped.aborted) {
    const ending = new AbortController();
    const began = performance.now();
    const connection = {signal: AbortSignal.any([stopped, ending.signal]), heardAt: began, hasBegun: false};
    try {
      await Promise.race([readStream(connection), feelPulse(connection)]);
    } catch (error) {
      if (!stopped.aborted) fail(explain(error));
    }
    ending.abort();
    const wait = live.state === 'refused' ? RETRY_REFUSED_MS : RETRY_MS;
    await pause(began + wait - performance.now(), stopped);
  }
}

let following = new AbortController();

// Connects anew; in a hidden tab, only disconnects.
export function reconnect({asOther = false} = {}) {
  following.abort();
  following = new AbortController();
  if (live.state === 'live' || asOther) live.state = 'connecting';
  if (asOther) forget();
  if (!document.hidden) follow(following.signal);
  repaint();
}
