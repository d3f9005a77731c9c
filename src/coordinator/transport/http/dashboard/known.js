// ---- known: what the daemon has told, and which part of it is looked at ----

const PAGE = 200;         // events that are asked for at once
const PAGES_BACK = 10;    // at most, to find the round that a link names
const LIST_PAGE_MS = 30000;  // the timeout of a page of 1,000 targets; the page is marked as stale long before
const INSTANCES_MS = 5000;   // between reads of the instances that block
const INSTANCE_PAGES = 5;    // of 1,000, in which to look for those

// What is known of the chosen target.
const unread = () => ({
  target: null,        // its state
  isRead: false,       // the daemon has answered, although it may not have the target
  problem: '',         // why the daemon refuses to show it, or its history
  instances: [],       // those of its instances that block a migration, or that one has broken
  instancesAt: 0,      // when they were read
  events: [],          // newest first
  eventsUpTo: null,    // the revision up to which they were read; null: none were
  more: false,         // there are earlier ones
});

const known = {
  targets: new Map(),    // name -> summary, as it is listed (withActivity)
  summaries: new Map(),  // name -> summary, as the daemon sent it
  changes: null,         // name -> the last summary from the stream, while a list is being read
  activity: new Map(),   // name -> tenants, backfills and holds
  listed: false,         // all of them have been read once
  archived: false,       // the list includes archived targets
  barriers: [],
  chosen: null,          // a target's name
  round: null,           // the id of one round of it: a link to that
  ...unread(),
};

const pathOf = (target) => `v1/targets/${encodeURIComponent(target)}`;

function forgetEverything() {
  follow(null);
  Object.assign(known, {targets: new Map(), summaries: new Map(), activity: new Map(), barriers: [], listed: false});
}

function relist(name) {
  const summary = withActivity(name);
  if (summary) known.targets.set(name, summary);
  else known.targets.delete(name);
}

// Revisions are never compared, because they begin again in a new store. The stream's last word is the newest.
function learnChange(summary) {
  if (known.changes) known.changes.set(summary.name, summary);
  if (summary.gone) known.summaries.delete(summary.name);
  else known.summaries.set(summary.name, summary);
  relist(summary.name);
  if (!known.chosen || summary.name === known.chosen) detailsDue.ring();
}

// Replaces all summaries. Returns what the list says of the daemon, in the fields of a heartbeat.
async function loadTargets(signal) {
  const changes = new Map();
  known.changes = changes;
  try {
    const {targets, ...health} = await askAll('v1/targets', 'targets', {signal, timeout: LIST_PAGE_MS});
    const before = [...known.targets.keys()];
    known.summaries = new Map(targets.map((summary) => [summary.name, summary]));
    [...before, ...known.summaries.keys()].forEach(relist);
    [...changes.values()].forEach(learnChange);  // the list may be older than these
    return health;
  } finally {
    if (known.changes === changes) known.changes = null;
  }
}

async function loadBarriers(signal) {
  known.barriers = (await askAll('v1/barriers', 'barriers', {signal})).barriers;
}

async function loadActivity(signal) {
  const {targets} = await askAll('v1/activity', 'targets', {signal});
  const before = [...known.activity.keys()];
  known.activity = new Map(targets.map((of) => [of.target, of]));
  [...before, ...known.activity.keys()].forEach(relist);
}

// Everything that has no stream, and the chosen target. REQUIRES: the targets are listed.
async function loadDetails(signal) {
  await loadActivity(signal);
  known.listed = true;
  if (!known.chosen) go();
  if (known.chosen) await loadChosen(known.chosen, signal);
}

// ---- the address: #/t/TARGET, or #/t/TARGET/r/ROUND ----

function address() {
  const match = /^#\/t\/([^/]+)(?:\/r\/([^/]+))?$/.exec(location.hash);
  try {
    return match ? {target: decodeURIComponent(match[1]), round: match[2] ? decodeURIComponent(match[2]) : null} : {};
  } catch {
    return {};
  }
}

const hashOf = (target, round) => `#/t/${encodeURIComponent(target)}${round ? `/r/${encodeURIComponent(round)}` : ''}`;

let listAt = 0;  // how far the list was scrolled, on a phone

// What the address names; without one, what needs somebody most.
function go() {
  const {target, round} = address();
  const view = target ? 'target' : 'list';  // on a phone only one of them has room
  if (view !== document.body.dataset.view) {
    if (view === 'target') listAt = window.scrollY;
    document.body.dataset.view = view;
    window.scrollTo(0, view === 'list' ? listAt : 0);
    if (view === 'target' && document.activeElement.offsetParent === null) by('detail').focus({preventScroll: true});  // its line is gone
  }
  known.round = round || null;
  if (link.state !== 'signed out') follow(target || (known.listed ? first() : null));
  if (round) findRound();
  draw();
}

// Shows this target from now on, and no other.
function follow(name) {
  if (name === known.chosen) return;
  Object.assign(known, {chosen: name}, unread());
  Object.assign(past, UNFILTERED);
  by('detail').replaceChildren();  // with its folds and its search box
  detailsDue.ring();
}

// null if the daemon has no such target.
async function askTarget(name, signal) {
  if (!known.summaries.has(name)) {
    await ask(`v1/activity?target=${encodeURIComponent(name)}`, {signal});  // refused if the name is outside the token's scope
    return null;
  }
  try {
    return (await ask(pathOf(name), {signal})).target;
  } catch (error) {
    if (error.status !== 404) throw error;
    learnChange({name, gone: true});
    return null;
  }
}

// A refusal concerns only this target, so the rest of the page stays current.
async function loadChosen(name, signal) {
  let target = null;
  let problem = '';
  try {
    target = await askTarget(name, signal);
    if (known.chosen !== name) return;
    const before = known.target;
    learnTarget(target);
    if (target) await Promise.all([loadNewEvents(target, signal), loadInstances(before, target, signal)]);
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    problem = error.message;
  }
  if (known.chosen !== name) return;
  if (!target) learnTarget(null);
  known.problem = problem;
}

function learnTarget(target) {
  const before = known.target;
  const continues = before && target && target.epoch === before.epoch && Number(target.revision || 0) >= Number(before.revision || 0);
  if (!continues) Object.assign(known, unread(), {problem: known.problem});
  Object.assign(known, {target, isRead: true});
  announce(before, target);
  draw();
}

function addEvents(more) {
  const seen = new Set(known.events.map((e) => e.revision));
  known.events.push(...more.filter((e) => !seen.has(e.revision)));
  known.events.sort((a, b) => Number(b.revision) - Number(a.revision));
}

const isShown = (target) => Boolean(known.target) && known.target.name === target.name && known.target.epoch === target.epoch;

// The events after one revision and up to another, of which each has one of its own.
async function askEvents(target, after, upTo, signal) {
  const {events = []} = await ask(`${pathOf(target.name)}/events?after=${after}&pageSize=${PAGE}`, {signal});
  return events.filter((event) => Number(event.revision) <= upTo);
}

async function loadNewEvents(target, signal) {
  const revision = Number(target.revision || 0);
  if (known.eventsUpTo === revision) return;
  const continues = known.eventsUpTo !== null && revision - known.eventsUpTo <= PAGE;
  const after = continues ? known.eventsUpTo : Math.max(0, revision - PAGE);
  const found = await askEvents(target, after, revision, signal);
  if (!isShown(target)) return;
  if (!continues) Object.assign(known, {events: [], more: after > 0 && found.length > 0});
  addEvents(found);
  known.eventsUpTo = revision;
  if (!continues) findRound();
}

// A failure leaves the button in place, for another click.
async function loadEarlier() {
  const {target, events, more} = known;
  if (!more) return;
  const upTo = Number(events.at(-1).revision) - 1;
  const after = Math.max(0, upTo - PAGE);
  const found = await askEvents(target, after, upTo, sessions.signal).catch(() => null);
  if (!found || known.events !== events) return;
  addEvents(found);
  known.more = after > 0 && found.length > 0;  // none: older ones were dropped
  draw();
}

// A link may name a round that ended long ago.
async function findRound() {
  const {chosen, round} = known;
  const found = () => known.events.some((e) => e.roundId === round && e.kind === 'EVENT_KIND_ROUND_OPENED');
  for (let i = 0; round && i < PAGES_BACK && known.more && !found() && known.chosen === chosen && known.round === round; ++i) await loadEarlier();
}

const groupKey = (of) => JSON.stringify([of.party, of.release]);

// The groups of instances that close the gate of a waiting round.
const blockingGroups = (target) => (target.rounds || []).flatMap(({gate}) => (gate && gate.shut && gate.holds) || []);

const groupKeys = (target) => [...blockingGroups(target), ...(target.running || []).filter((group) => group.incompatible)].map(groupKey);

async function loadInstances(before, target, signal) {
  const wanted = groupKeys(target);
  const isFresh = before && groupKeys(before).join() === wanted.join() && Date.now() - known.instancesAt < INSTANCES_MS;
  if (isFresh) return;
  const found = [];
  for (let page = 0, after = ''; wanted.length && page < INSTANCE_PAGES && (page === 0 || after); ++page) {
    const query = `pageSize=1000${after ? `&afterInstance=${encodeURIComponent(after)}` : ''}`;
    const answer = await ask(`${pathOf(target.name)}/presences?${query}`, {signal});
    found.push(...(answer.instances || []).filter((instance) => wanted.includes(groupKey(instance))));
    after = answer.nextAfter;
  }
  if (isShown(target)) Object.assign(known, {instances: found, instancesAt: Date.now()});
}

function announce(before, after) {
  const said = (target) => {
    const round = target && leading(target);
    return round ? `${target.name}: ${badge(round).text}, ${round.present || 0} of ${needed(round)} present. ${causeOf(target).text}` : '';
  };
  const timeless = (text) => text.replace(/\d+ (s|min|h)\b/g, '');  // that a lock is held for 4 s more is no news
  const text = said(after);
  if (text && timeless(text) !== timeless(said(before))) by('announce').textContent = text;
}
