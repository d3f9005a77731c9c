// ---- stream: talking to the daemon. Streams are read with fetch(), since an EventSource cannot send a token. ----

const TOKEN_KEY = 'syzygy-token';
const SILENCE_MS = 40000;  // the daemon says something at least every 15 s

let role = '';  // of whoever looks; empty: one who may do everything

class Unauthorised extends Error {}
class Refused extends Error {}

function headers() {
  const token = sessionStorage.getItem(TOKEN_KEY);
  return token ? {Authorization: `Bearer ${token}`} : {};
}

async function ask(path, signal) {
  const response = await fetch(path, {headers: headers(), signal, cache: 'no-store'});
  if (response.status === 401) throw new Unauthorised();
  if (!response.ok) {
    let detail = `The daemon returned HTTP ${response.status}.`;
    try {
      detail = (await response.json()).detail || detail;
    } catch { /* not JSON: the status says it */ }
    throw new Refused(detail);
  }
  role = response.headers.get('Syzygy-Role') || '';
  const date = Date.parse(response.headers.get('Date'));
  if (date) clockOffset = date - Date.now();
  return response;
}

// Reads server-sent events until the stream ends; throws when it breaks, or says nothing for too long.
async function readEvents(response, controller, onEvent) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let buffer = '';
  let last = {id: '', data: []};
  let watchdog = 0;
  const alive = () => {
    clearTimeout(watchdog);
    watchdog = setTimeout(() => controller.abort(), SILENCE_MS);
  };
  try {
    for (;;) {
      alive();
      const {value, done} = await reader.read();
      if (done) return;
      buffer += value;
      let end;
      while ((end = buffer.indexOf('\n')) >= 0) {
        const line = buffer.slice(0, end);
        buffer = buffer.slice(end + 1);
        if (line === '') {
          if (last.data.length) onEvent(JSON.parse(last.data.join('\n')), last.id);
          last = {id: last.id, data: []};
        } else if (line.startsWith('data:')) {
          last.data.push(line.slice(5).trimStart());
        } else if (line.startsWith('id:')) {
          last.id = line.slice(3).trim();
        }
      }
    }
  } finally {
    clearTimeout(watchdog);
  }
}

// Keeps one stream open for as long as it is wanted, with growing, jittered pauses between attempts.
class Follower {
  constructor({path, onOpen, onEvent, onState}) {
    Object.assign(this, {path, onOpen, onEvent, onState});
    this.stopped = false;
    this.lastId = '';
    this.run();
  }

  stop() {
    this.stopped = true;
    if (this.controller) this.controller.abort();
    if (this.wake) this.wake();
  }

  // A browser opens six connections to one daemon, over all of its tabs: one that nobody sees needs none.
  pause(paused) {
    this.paused = paused;
    if (paused && this.controller) this.controller.abort();
    if (!paused && this.wake) this.wake();
  }

  async run() {
    let pause = 500;
    while (!this.stopped) {
      if (this.paused) {
        await new Promise((resolve) => { this.wake = resolve; });
        continue;
      }
      this.controller = new AbortController();
      try {
        const response = await ask(this.path(this.lastId), this.controller.signal);
        pause = 500;
        this.onState('live');
        if (this.onOpen) this.onOpen(this.controller.signal).catch(() => this.controller.abort());
        await readEvents(response, this.controller, (event, id) => {
          if (id) this.lastId = id;
          this.onEvent(event);
        });
      } catch (error) {
        if (this.stopped) return;
        if (this.paused) continue;
        if (error instanceof Unauthorised) {
          this.onState('unauthorised');
          return;
        }
        if (error instanceof Refused) {
          this.onState('refused', error.message);
          pause = Math.max(pause, 3000);
        }
      }
      if (this.stopped) return;
      if (this.paused) continue;
      this.onState('lost');
      await new Promise((resolve) => {
        this.wake = resolve;
        setTimeout(resolve, pause * (0.7 + 0.6 * Math.random()));
      });
      pause = Math.min(pause * 1.7, 8000);
    }
  }
}

