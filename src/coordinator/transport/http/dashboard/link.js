// ---- link: keeps what the page knows current, or says why it is not ----
//
// A session opens the stream of changes, lists all targets, and then reads the details again and again. If any part of
// it fails, all of it ends: the page is stale until a new session has read everything again.

const DETAILS_MS = 2000;   // between reads of what has no stream
const CHANGE_MS = 100;     // at least, between reads of a target that keeps changing
const BARRIERS_MS = 5000;  // these cost the daemon a scan of its store
const LIST_MS = 60000;     // a wait becomes overdue without an event
const STALE_MS = 8000;     // data of this age is stale, even if no request has failed yet
const RETRY_MS = [250, 2000];       // the first and the longest pause between sessions
const HIDDEN_MS = 10000;            // until a hidden tab gives up its stream
const RESTING_MS = [10000, 120000];  // the shortest and the longest pause between its reads

const link = {
  state: 'connecting',  // or 'current'; 'stale' after a fault; 'signed out'
  fault: '',            // why it is stale, or why the token was rejected
  confirmedAt: 0,       // all data was current at this time of the browser's clock; 0: there is no data
  health: {},           // the last heartbeat of this session (proto: Heartbeat)
  heardAt: 0,           // when it arrived
  storeEpoch: '',       // of the last heartbeat of any session
  storeResetAt: 0,      // when that epoch last changed; 0: it has not
  isResting: false,     // the tab is hidden, and polls slowly
};

// Why the data may be outdated; empty if it is current. The age matters after the computer has slept, too.
function staleness() {
  if (link.state === 'signed out') return '';
  if (link.health.notReady) return `The daemon is not ready: ${link.health.notReady}`;
  if (link.state === 'stale') return link.fault;
  const isOld = link.confirmedAt && Date.now() - link.confirmedAt > STALE_MS && !(link.isResting && document.hidden);
  return isOld ? 'Waiting for the daemon to respond.' : '';
}

const isCurrent = () => link.state === 'current' && !staleness();

// A pause that ring() ends early. A ring between two pauses ends the next one.
class Bell {
  ring() {
    this.rung = true;
    if (this.wake) this.wake();
  }

  async wait(ms, signal) {
    if (!this.rung) await sleep(ms, signal, (wake) => { this.wake = wake; });
    this.rung = false;
  }
}

function sleep(ms, signal, onStart = () => {}) {
  signal.throwIfAborted();
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    signal.addEventListener('abort', wake);
    onStart(wake);
  }).then(() => signal.throwIfAborted());
}

const detailsDue = new Bell();

function hear(heartbeat) {
  Object.assign(link, {health: heartbeat, heardAt: Date.now()});
  if (link.storeEpoch && heartbeat.storeEpoch !== link.storeEpoch) link.storeResetAt = now();
  link.storeEpoch = heartbeat.storeEpoch;
}

// Everything was read at `at` or later.
function markCurrent(at) {
  link.state = 'current';
  if (!link.health.notReady || !link.confirmedAt) link.confirmedAt = at;
  draw();
}

async function repeat(ms, job, signal) {
  for (;;) {
    await sleep(ms, signal);
    await job(signal);
  }
}

async function keepDetails(signal) {
  for (;;) {
    const began = Date.now();
    await loadDetails(signal);
    markCurrent(Math.min(began, link.heardAt));
    await sleep(CHANGE_MS, signal);
    await detailsDue.wait(DETAILS_MS, signal);
  }
}

async function keepEverything(signal) {
  await Promise.all([loadTargets(signal), loadBarriers(signal)]);
  await Promise.all([keepDetails(signal), repeat(LIST_MS, loadTargets, signal), repeat(BARRIERS_MS, loadBarriers, signal)]);
}

// The session of a visible tab. The list is read once the stream is open, so that no change falls between them.
function watch(signal) {
  return new Promise((_, fail) => {
    let isOpen = false;
    listen('v1/watch?heartbeats=true', signal, ({heartbeat, target}) => {
      if (target) learnChange(target);
      if (heartbeat) hear(heartbeat);
      if (heartbeat && heartbeat.reload) {
        if (isOpen) throw new Fault('The daemon has reconnected to its store.');
        isOpen = true;
        keepEverything(signal).catch(fail);
      }
      draw();
    }).catch(fail);
  });
}

// The session of a hidden tab, whose title still counts the failures. A browser opens only six connections to a daemon
// for all of its tabs, so it has no stream. The longer a list takes the daemon, the less often it asks.
async function rest(signal) {
  for (;;) {
    const began = Date.now();
    link.health = await loadTargets(signal);
    await Promise.all([loadBarriers(signal), loadDetails(signal)]);
    markCurrent(began);
    await sleep(Math.min(Math.max(100 * (Date.now() - began), RESTING_MS[0]), RESTING_MS[1]), signal);
  }
}

let sessions = new AbortController();

function disconnect() {
  sessions.abort();
  sessions = new AbortController();
}

// Runs sessions, one after the other, until the next connect() or disconnect().
async function connect() {
  if (link.state === 'signed out') return;
  disconnect();
  const {signal} = sessions;
  for (let pause = RETRY_MS[0]; !signal.aborted; pause = Math.min(2 * pause, RETRY_MS[1])) {
    const session = new AbortController();
    const end = () => session.abort();
    const {heardAt} = link;
    signal.addEventListener('abort', end);
    const error = await (link.isResting ? rest : watch)(session.signal).catch((reason) => reason);
    signal.removeEventListener('abort', end);
    end();
    if (signal.aborted) return;
    if (error instanceof Unauthorised) return signOut(sessionStorage.getItem(TOKEN_KEY) ? error.message : '');
    if (!(error instanceof Fault)) console.error(error);
    if (link.state === 'current') pause = RETRY_MS[0];
    // A daemon that is not ready refuses reads, and its heartbeat has the better explanation. Otherwise that is outdated.
    const isAlive = link.heardAt !== heardAt && Date.now() - link.heardAt < SILENCE_MS;
    if (!isAlive) link.health = {};
    Object.assign(link, {state: 'stale', fault: error.message});
    draw();
    await sleep(link.isResting ? RESTING_MS[0] : pause * (0.7 + 0.6 * Math.random()), signal).catch(() => {});
  }
}

function signIn(token) {
  if (!isToken(token)) {
    return signOut('This is not a token: it contains a space, a curly quote or another character that is not plain ASCII. Copy it again.');
  }
  sessionStorage.setItem(TOKEN_KEY, token);
  Object.assign(link, {state: 'connecting', fault: ''});
  connect();
  draw();
}

// Forgets the token, and all that it has revealed.
function signOut(why) {
  disconnect();
  sessionStorage.removeItem(TOKEN_KEY);
  Object.assign(link, {state: 'signed out', fault: why, confirmedAt: 0, health: {}, storeEpoch: '', storeResetAt: 0});
  role = '';
  forgetEverything();
  draw();
}
