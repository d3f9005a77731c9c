// ---- known: what the daemon has told, and which part of it is looked at ----

const PAGE = 200;         // events that are asked for at once
const PAGES_BACK = 10;    // at most, to find the round that a link names
const ACTIVITY_MS = 2000;  // between requests for tenants, backfills and holds, which have no stream
const CLOCKS_MS = 5000;   // a renewed lease alone is no news, so the stream does not tell it
const OVERDUE_MS = 60000;  // nor that a wait has lasted too long
const INSTANCE_PAGES = 5;  // of 1,000, in which to look for those that block

const known = {
  targets: new Map(),  // name -> summary, as it is listed (withActivity)
  summaries: new Map(),  // name -> summary, as the daemon sent it
  activity: new Map(),   // name -> tenants, backfills and holds
  listed: false,       // all of them have been told once
  archived: false,     // the list includes archived targets
  barriers: [],
  chosen: null,        // a target's name
  round: null,         // the id of one round of it: a link to that
  target: null,        // its state
  instances: [],       // those of its instances that block a migration, or that one has broken
  problem: '',         // why it cannot be shown
  events: [],          // newest first
  more: false,         // there are earlier ones
  open: new Set(),     // what somebody has unfolded
};
const links = {all: 'connecting', one: 'idle'};
let all = null;
let one = null;

function merge(summary) {
  const before = known.summaries.get(summary.name);
  if (!before || Number(before.revision || 0) <= Number(summary.revision || 0)) known.summaries.set(summary.name, summary);
  relist(summary.name);
}

function relist(name) {
  const summary = withActivity(name);
  if (summary) known.targets.set(name, summary);
  else known.targets.delete(name);
}

// The items under `key` in all pages of a list.
async function loadAll(path, key, signal) {
  const found = [];
  let page = '';
  do {
    const answer = await (await ask(`${path}?pageSize=1000&pageToken=${encodeURIComponent(page)}`, signal)).json();
    found.push(...(answer[key] || []));
    page = answer.nextPageToken || '';
  } while (page);
  return found;
}

async function loadTargets(signal) {
  const [summaries] = await Promise.all([loadAll('v1/targets', 'targets', signal), loadActivity()]);
  summaries.forEach(merge);
  known.listed = true;
  if (!known.chosen) follow(address().target || first());
  draw();
}

// Plain barriers have no stream, so they are polled.
async function loadBarriers() {
  try {
    known.barriers = await loadAll('v1/barriers', 'barriers');
  } catch { /* the stream reports a lost connection */ }
  draw();
}

async function loadActivity() {
  const targets = await loadAll('v1/activity', 'targets').catch(() => null);  // the stream reports a lost connection
  if (!targets) return;
  const before = [...known.activity.keys()];
  known.activity = new Map(targets.map((of) => [of.target, of]));
  [...before, ...known.activity.keys()].forEach(relist);
  if (known.listed && !known.chosen) follow(first());
  draw();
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
  follow(target || first());
  if (round) findRound();
  draw();
}

// Watches this target from now on, and no other.
function follow(name) {
  if (name === known.chosen) return;
  Object.assign(known, {chosen: name, target: null, instances: [], problem: '', events: [], more: false});
  if (one) one.stop();
  one = null;
  links.one = 'idle';
  by('detail').scrollTop = 0;
  if (!name) return;
  const base = `v1/targets/${encodeURIComponent(name)}`;
  one = new Follower({
    path: (lastId) => {
      const dash = lastId.lastIndexOf('-');
      return dash < 0 ? `${base}/watch` : `${base}/watch?epoch=${lastId.slice(0, dash)}&revision=${lastId.slice(dash + 1)}`;
    },
    onEvent: (update) => {
      if (known.chosen !== name) return;
      const before = known.target;
      known.target = update.target;
      known.problem = '';
      if (!before || update.gap) {
        known.events = [];
        loadEvents(name, Number(update.target.revision || 0)).then(findRound);
      }
      addEvents(update.events || []);
      if (!before || groupKeys(before).join() !== groupKeys(update.target).join()) loadInstances();
      announce(before, update.target);
      draw();
    },
    onState: (link, detail) => {
      if (known.chosen !== name) return;
      links.one = link;
      if (link === 'refused') known.problem = detail;
      draw();
    },
  });
}

function addEvents(more) {
  const seen = new Set(known.events.map((e) => e.revision));
  known.events.push(...more.filter((e) => !seen.has(e.revision)));
  known.events.sort((a, b) => Number(b.revision) - Number(a.revision));
}

// The last events up to `revision`: each has one of its own.
async function loadEvents(name, revision) {
  const after = Math.max(0, revision - PAGE);
  try {
    const answer = await (await ask(`v1/targets/${encodeURIComponent(name)}/events?after=${after}&pageSize=${PAGE}`)).json();
    if (known.chosen !== name) return;
    const found = (answer.events || []).filter((e) => Number(e.revision) <= revision);
    addEvents(found);
    known.more = after > 0 && found.length > 0;  // none: older ones were dropped
  } catch { /* the stream goes on without them, or says that the connection is lost */ }
  draw();
}

async function loadEarlier() {
  const oldest = known.events[known.events.length - 1];
  if (known.more && oldest) await loadEvents(known.chosen, Number(oldest.revision) - 1);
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

async function loadInstances() {
  const name = known.chosen;
  const wanted = new Set(known.target ? groupKeys(known.target) : []);
  const found = [];
  try {
    for (let page = 0, after = ''; wanted.size && page < INSTANCE_PAGES && (page === 0 || after); ++page) {
      const query = `pageSize=1000${after ? `&afterInstance=${encodeURIComponent(after)}` : ''}`;
      const answer = await (await ask(`v1/targets/${encodeURIComponent(name)}/presences?${query}`)).json();
      found.push(...(answer.instances || []).filter((instance) => wanted.has(groupKey(instance))));
      after = answer.nextAfter;
    }
  } catch {
    return;  // the stream tells what is wrong
  }
  if (known.chosen === name) known.instances = found;
  draw();
}

async function refreshClocks() {
  const name = known.chosen;
  const live = ((known.target && known.target.rounds) || []).some((r) => !ENDS.includes(state(r.state).key));
  const waits = known.target && attentionOf(known.target) === 'WAITS';
  if (!(live || waits) || links.one !== 'live') return;
  try {
    const {target} = await (await ask(`v1/targets/${encodeURIComponent(name)}`)).json();
    if (known.chosen !== name || !target || target.epoch !== known.target.epoch || target.revision !== known.target.revision) return;
    known.target = target;
    draw();
  } catch { /* the stream tells what is wrong */ }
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
