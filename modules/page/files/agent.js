// Sends requests to the agent, with the tab's token and within limits of time and size.

const REPLY_BYTES_MAX = 8 << 20;
const PATIENCE_MS = 8000;

function openStorage() {
  try {
    return sessionStorage;
  } catch {
    return {}; // The browser blocks all storage. The token then lasts until the page is loaded again.
  }
}

const storage = openStorage();

// The token stays in this tab, and travels in a header only.
export const token = {
  get: () => storage.token ?? '',
  set: secret => (storage.token = secret),
};

export class Failure extends Error {
  // `status` is 0 if there was no usable response.
  constructor(message, status = 0) {
    super(message);
    this.status = status;
  }
}

export function explain(error) {
  if (error instanceof Failure) return error;
  if (error.name === 'TimeoutError') return new Failure('The agent did not answer in time');
  if (error.name === 'SyntaxError') return new Failure('The response is not from a Roster agent');
  return new Failure('The agent is unreachable');
}

export const tooLarge = () => new Failure(`The response exceeds ${REPLY_BYTES_MAX >> 20} MiB, too much for this page`);
export const isTooLarge = text => text.length > REPLY_BYTES_MAX;

// Yields the body piece by piece. Leaving the loop closes the connection.
export async function* piecesOf(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    for (let piece; !(piece = await reader.read()).done;) yield piece.value;
  } finally {
    reader.cancel().catch(() => {});
  }
}

async function textOf(response) {
  let text = '';
  for await (const piece of piecesOf(response)) {
    text += piece;
    if (isTooLarge(text)) throw tooLarge();
  }
  return text;
}

// `path` is below /v1/roster/. Returns the response once its header has arrived.
export async function open(path, signal, method = 'GET', sent = undefined) {
  const headers = {'X-Roster-Page': '1', ...token.get() && {'X-Consul-Token': token.get()}};
  const response = await fetch(`../v1/roster/${path}`, {method, headers, body: sent, signal, cache: 'no-store', redirect: 'error'});
  if (response.ok) return response;
  const body = (await textOf(response)).trim().slice(0, 1000);
  if (response.headers.get('Content-Type')?.startsWith('text/html')) { // The agent's errors are plain text.
    throw new Failure(`A proxy answered with status ${response.status} instead of the agent`, response.status < 500 ? response.status : 0);
  }
  const text = [body, response.headers.get('X-Roster-Explanation')].filter(Boolean).join(': ');
  throw new Failure(text || `The agent answered with status ${response.status}`, response.status);
}

// Returns the parsed body, or throws a Failure. Calls `onPartial` if the caller may not read everything.
export async function request(path, {signal, method, body, patience = PATIENCE_MS, onPartial} = {}) {
  try {
    const signals = [AbortSignal.timeout(patience), signal].filter(Boolean);
    const response = await open(path, AbortSignal.any(signals), method, body);
    if (response.headers.has('X-Roster-Hidden')) onPartial?.();
    return JSON.parse(await textOf(response));
  } catch (error) {
    throw explain(error);
  }
}
