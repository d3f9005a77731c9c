// ---- requests: the only code that calls the daemon. Every request has a timeout, and every failure a sentence for the reader. ----

const TOKEN_KEY = 'syzygy-token';
const REQUEST_MS = 5000;
const SILENCE_MS = 5000;  // of the stream, on which the daemon sends a heartbeat every second

// The request got no usable answer. Retrying may help.
class Fault extends Error {}
// The daemon wants a valid token.
class Unauthorised extends Fault {}
// This request will not be served, for example because of its target.
class Refused extends Fault {
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

let role = '';  // the viewer's; empty: unrestricted

// A header cannot hold anything else, and fetch() would throw as if the network had failed.
const isToken = (text) => /^[\x21-\x7e]+$/.test(text);

async function faultOf(response) {
  if (response.status === 401) return new Unauthorised('The token is invalid or has been revoked.');
  const {detail} = (await response.json().catch(() => null)) || {};
  const isFromDaemon = typeof detail === 'string' && detail !== '';
  const text = isFromDaemon ? detail : `A proxy in front of the daemon returned HTTP ${response.status}.`;
  const isFinal = isFromDaemon ? response.status !== 429 && response.status <= 501 : response.status === 403;
  return isFinal ? new Refused(text, response.status) : new Fault(text);
}

// Fetches `path` and returns what `read(response, extend)` does. The whole exchange must end within `timeout`, which
// each call of `extend` starts again. An aborted `signal` ends it with the signal's reason.
async function exchange(path, {signal, body, timeout = REQUEST_MS}, read) {
  const controller = new AbortController();
  const cancel = () => controller.abort(signal.reason);
  let timer = 0;
  const extend = () => {
    clearTimeout(timer);
    timer = setTimeout(() => controller.abort(new Fault('The daemon is not responding.')), timeout);
  };
  const token = sessionStorage.getItem(TOKEN_KEY);
  const headers = {...(token && {Authorization: `Bearer ${token}`}), ...(body && {'Content-Type': 'application/json'})};
  try {
    if (signal) signal.throwIfAborted();
    if (signal) signal.addEventListener('abort', cancel);
    extend();
    const response = await fetch(path, {method: body ? 'POST' : 'GET', headers, body: body && JSON.stringify(body), signal: controller.signal, cache: 'no-store'});
    if (!response.ok) throw await faultOf(response);
    role = response.headers.get('Syzygy-Role') || '';
    const date = Date.parse(response.headers.get('Date'));
    if (date) clockOffset = date - Date.now();
    const result = await read(response, extend);
    controller.signal.throwIfAborted();
    return result;
  } catch (error) {
    if (controller.signal.aborted) throw controller.signal.reason;
    if (error instanceof Fault) throw error;
    throw new Fault(error instanceof SyntaxError ? 'The response is not from the daemon. Check the proxy, or reload the page to log in to it.'
      : 'The daemon cannot be reached.');
  } finally {
    clearTimeout(timer);
    if (signal) signal.removeEventListener('abort', cancel);
    controller.abort();
  }
}

const ask = (path, options) => exchange(path, options, (response) => response.json());

// The pages of a list, merged: the items under `key` of all of them, and the other fields of the last.
async function askAll(path, key, options) {
  const items = [];
  for (let token = ''; ;) {
    const page = await ask(`${path}?pageSize=1000&pageToken=${encodeURIComponent(token)}`, options);
    items.push(...(page[key] || []));
    token = page.nextPageToken;
    if (!token) return {...page, [key]: items};
  }
}

// Passes each server-sent event to `onEvent`, and can only end with an error. An EventSource could not send the token.
function listen(path, signal, onEvent) {
  return exchange(path, {signal, timeout: SILENCE_MS}, async (response, extend) => {
    if (!(response.headers.get('Content-Type') || '').startsWith('text/event-stream')) throw new SyntaxError();
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let unfinished = ''; ;) {
      const {value, done} = await reader.read();
      if (done) throw new Fault('The connection to the daemon was closed.');
      signal.throwIfAborted();
      extend();
      const lines = (unfinished + value).split('\n');
      unfinished = lines.pop();
      for (const line of lines) if (line.startsWith('data:')) onEvent(JSON.parse(line.slice('data:'.length)));
    }
  });
}
