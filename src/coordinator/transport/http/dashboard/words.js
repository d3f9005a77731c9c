// ---- words: how states, events and times are said ----

const STATES = {
  GATHERING: ['Gathering', 'wait'],
  ELECTED: ['Elected', 'work'],
  APPLYING: ['Applying', 'work'],
  RECOVERING: ['Recovering', 'doubt'],
  SUCCEEDED: ['Succeeded', 'good'],
  FAILED: ['Failed', 'bad'],
  INDETERMINATE: ['Indeterminate', 'doubt'],
  EXPIRED: ['Expired', 'neutral'],
  DISSOLVED: ['Aborted', 'neutral'],
  SUPERSEDED: ['Superseded', 'neutral'],
};
const ENDS = ['SUCCEEDED', 'FAILED', 'INDETERMINATE', 'EXPIRED', 'DISSOLVED', 'SUPERSEDED'];

const MOVES = {
  GATHERING: 'is waiting for parties',
  ELECTED: 'has an applier',
  APPLYING: 'is being applied',
  RECOVERING: 'lost its applier and is electing another',
  SUCCEEDED: 'succeeded',
  FAILED: 'failed',
  INDETERMINATE: 'is indeterminate (outcome unknown)',
  EXPIRED: 'expired',
  DISSOLVED: 'was aborted',
  SUPERSEDED: 'was superseded',
};

const EVENTS = {
  ROUND_OPENED: 'A round opened',
  PARTY_JOINED: 'joined',
  PARTY_REPLACED: 'was replaced by a newer process',
  PARTY_LAPSED: 'stopped responding',
  PARTY_REVIVED: 'is back',
  PARTY_LEFT: 'left',
  PARTY_VISITED: 'ran with nothing pending',
  APPLIER_GRANTED: 'was elected to apply',
  APPLIER_CLAIMED: 'claimed the fence',
  APPLIER_DECLINED: 'declined to apply',
  STEP_PROGRESS: 'reported progress',
  SEVERED: 'An operator aborted the round',
  ACKNOWLEDGED: 'acknowledged the failure',
  PIN_SET: 'The pin was set',
  EXCUSED: 'was excused',
  EXCUSE_ENDED: 'is no longer excused',
  BOUND: 'The target was bound to a database',
  DIVERGED: 'Two rounds have different plans',
  CONVERGED: 'The plans no longer differ',
  RESOLUTION_BEGUN: 'An operator began to resolve the round',
  EVIDENCE: 'reported too late to affect the outcome',
  ROUND_RETIRED: 'The round was moved to the history',
  GRACE_GIVEN: 'Leases were extended after a restart',
  TOKEN_RAISED: 'The fencing token was raised to match the database',
  RESYNC_BEGUN: 'The store was restored or reset; elections are paused',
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
  const [text, tone] = STATES[key] || ['No round', 'neutral'];
  return {key, text, tone};
}

// The label of a round or a target summary. A round that has its quorum but cannot start, for example because of the release gate, is "Held".
function badge(of) {
  const s = state(of.state);
  if (of.archived) return {...s, text: 'Archived', tone: 'neutral'};
  if (of.label) return {...s, ...of.label};  // of a backfill or a hold (activity.js)
  const {label, attention} = of.cause || {};
  if (label) return {...s, text: label, tone: CAUSE_TONES[short(attention, 'ATTENTION_')]};
  const want = of.needed || needed(of);
  return s.key === 'GATHERING' && want > 0 && of.present >= want ? {...s, text: 'Held'} : s;
}

// A step by the name that its file has, where the daemon knows it.
const stepName = (step) => step.name || step.id;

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
