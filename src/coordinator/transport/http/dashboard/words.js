// ---- words: how states, events and times are said ----

const STATES = {
  GATHERING: ['Waiting', 'wait'],
  ELECTED: ['Starting', 'work'],
  APPLYING: ['Applying', 'work'],
  RECOVERING: ['Recovering', 'doubt'],
  SUCCEEDED: ['Succeeded', 'good'],
  FAILED: ['Failed', 'bad'],
  INDETERMINATE: ['Outcome unknown', 'bad'],
  EXPIRED: ['Timed out', 'neutral'],
  DISSOLVED: ['Aborted', 'neutral'],
  SUPERSEDED: ['Superseded', 'neutral'],
};
const ENDS = ['SUCCEEDED', 'FAILED', 'INDETERMINATE', 'EXPIRED', 'DISSOLVED', 'SUPERSEDED'];

const MOVES = {
  GATHERING: 'is waiting for regions',
  ELECTED: 'is starting',
  APPLYING: 'is applying its migrations',
  RECOVERING: 'lost its applier, and needs another',
  SUCCEEDED: 'succeeded',
  FAILED: 'failed',
  INDETERMINATE: 'has an unknown outcome',
  EXPIRED: 'timed out',
  DISSOLVED: 'was aborted',
  SUPERSEDED: 'was superseded',
};

// The stored reasons of the most common moves.
const REASONS = new Map([['the quorum is complete', 'the regions are ready'], ['no party is waiting', 'no region is waiting']]);
const reasonOf = (event) => REASONS.get(event.text) || event.text || '';

const EVENTS = {
  ROUND_OPENED: 'A run opened',
  PARTY_JOINED: 'joined',
  PARTY_REPLACED: 'was replaced by a newer process',
  PARTY_LAPSED: 'stopped responding',
  PARTY_REVIVED: 'is back',
  PARTY_LEFT: 'left',
  PARTY_VISITED: 'had nothing to apply in its stage',
  APPLIER_GRANTED: 'was chosen to apply',
  APPLIER_CLAIMED: 'locked out other appliers',
  APPLIER_DECLINED: 'declined to apply',
  STEP_PROGRESS: 'reported progress',
  SEVERED: 'An operator aborted the run',
  ACKNOWLEDGED: 'acknowledged the failure',
  PIN_SET: 'The required regions were set',
  EXCUSED: 'was excused',
  EXCUSE_ENDED: 'is no longer excused',
  BOUND: 'The target was bound to a database',
  DIVERGED: 'Two runs have different plans',
  CONVERGED: 'The plans no longer differ',
  RESOLUTION_BEGUN: 'An operator began to record the outcome',
  EVIDENCE: 'reported too late to affect the outcome',
  ROUND_RETIRED: 'The run was moved to the history',
  GRACE_GIVEN: 'Deadlines were extended after a restart',
  TOKEN_RAISED: 'The daemon caught up with a run that the database has recorded',
  RESYNC_BEGUN: 'The store was restored or reset; migrations are paused',
  RESYNC_ENDED: 'The target has resynchronised',
  VOTE_STANDS: 'stopped waiting',
  RELEASE_CAME: 'started a release',
  RELEASE_GONE: 'stopped a release',
  RELEASE_SILENT: 'has instances that stopped reporting',
  RELEASE_HEARD: 'has instances that are reporting again',
  GATE_SET: 'The release gate was changed',
};

const short = (enumeration, prefix) => String(enumeration || '').replace(prefix, '');
const plural = (n, one, many) => `${n} ${n === 1 ? one : many}`;

function state(value) {
  const key = short(value, 'ROUND_STATE_');
  const [text, tone] = STATES[key] || ['Idle', 'neutral'];
  return {key, text, tone};
}

// The label of a round or a target summary. It is red exactly if an operator must act.
function badge(of) {
  const s = state(of.state);
  if (of.archived) return {...s, text: 'Archived', tone: 'neutral'};
  if (of.label) return {...s, ...of.label};  // of tenants, a backfill or a hold (activity.js)
  const {label} = of.cause || {};
  const attention = short((of.cause || {}).attention, 'ATTENTION_');
  if (label) return {...s, text: label, tone: CAUSE_TONES[attention]};
  if (attention === 'NEEDS_SOMEBODY') return {...s, text: ['FAILED', 'INDETERMINATE', 'EXPIRED'].includes(s.key) ? s.text : 'Action required', tone: 'bad'};
  return s.key === 'FAILED' && attention === 'QUIET' ? {...s, text: 'Aborted', tone: 'neutral'} : s;
}

// A step by the name that its file has, where the daemon knows it.
const stepName = (step) => step.name || step.id;

// The steps of a split migration are "0042", "0042+step2" and so on.
const isLaterStep = (id) => /\+step\d+$/.test(id);

// A vote with --deployed lasts until it is replaced, which the daemon shows as a date decades ahead.
const expires = (voteUntil) => Date.parse(voteUntil) - now() < 10 * 365 * 86400e3;

// A commit hash in the name of a release, as Git shortens it. The same as base/release_name.h.
const abbreviated = (release) => String(release || '').replace(/(?<![0-9a-f])([0-9a-f]{7})(?:[0-9a-f]{57}|[0-9a-f]{33})(?![0-9a-f])/g, '$1');

// ---- time: the reader's zone, always named ----

let clockOffset = 0;  // the daemon's clock less ours
const now = () => Date.now() + clockOffset;

// One formatter, made when the first time is drawn: making one costs a browser 10 ms.
let formatter = null;

// What is said of a moment: {day: '22 Dec 2026', minute: '14:32', second: '14:32:05', zone: 'CET'}.
function moment(timestamp) {
  formatter = formatter || new Intl.DateTimeFormat('en-GB', {day: 'numeric', month: 'short', year: 'numeric', hour: '2-digit', minute: '2-digit',
    second: '2-digit', hourCycle: 'h23', timeZoneName: 'short'});
  const p = Object.fromEntries(formatter.formatToParts(new Date(timestamp)).map((part) => [part.type, part.value]));
  return {day: `${p.day} ${p.month} ${p.year}`, minute: `${p.hour}:${p.minute}`, second: `${p.hour}:${p.minute}:${p.second}`, zone: p.timeZoneName};
}

const wholly = (at) => `${at.day}, ${at.second} ${at.zone}`;

// "14:32 CET", with its day if that is another.
function clock(timestamp, fine) {
  const at = moment(timestamp);
  const day = at.day === moment(now()).day ? '' : `${at.day}, `;
  return h('time', {datetime: timestamp, title: wholly(at)}, `${day}${fine ? at.second : `${at.minute} ${at.zone}`}`);
}

function span(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  if (s < 100) return `${s} s`;
  if (s < 6000) return `${Math.round(s / 60)} min`;
  if (s < 172800) return `${Math.round(s / 3600)} h`;
  return `${Math.round(s / 86400)} days`;
}

const ago = (timestamp) => (timestamp ? `${span(now() - Date.parse(timestamp))} ago` : '');
const milliseconds = (duration) => 1000 * parseFloat(duration || '0');

const capitalised = (text) => text[0].toUpperCase() + text.slice(1);

function took(duration) {
  const ms = milliseconds(duration);
  if (ms < 1000) return `${Math.round(ms)} ms`;
  return ms < 10000 ? `${(ms / 1000).toFixed(1)} s` : span(ms);
}
