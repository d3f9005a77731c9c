// ---- cause: why it waits, and what to type. The daemon says it, in the same words on every screen (proto: Cause). ----

const CAUSE_TONES = {NEEDS_SOMEBODY: 'bad', WAITS: 'wait', WORKS: 'work', QUIET: 'neutral'};

// What only the reader knows stands in a command as "..." or in capitals.
const PLACEHOLDER = /("\.\.\."|\bDATABASE-URL\b|(?<= )(?:URL|DATABASE|HOST|PARTY|ROUND)(?= |$))/;

let copied = '';  // the command that was copied a moment ago

// A command as it is typed, and a button that copies it.
function command(text) {
  const pieces = text.split(PLACEHOLDER);
  return h('div', {class: 'command'},
    h('code', {tabindex: '0'}, pieces.map((piece, i) => (i % 2 ? h('mark', {title: 'Replace this value'}, piece) : piece))),
    h('button', {type: 'button', class: 'plain', 'data-do': 'copy', 'data-text': text, 'aria-label': `Copy: ${text}`}, text === copied ? 'Copied' : 'Copy'));
}

const isOnHold = (cause, round) => Boolean(round && round.gate && round.gate.onHold) && Date.parse(cause.nextAttemptAt) > now();

function clocks(cause, round) {
  const until = (words, timestamp) => {
    const left = timestamp ? Date.parse(timestamp) - now() : -1;
    return left > 0 ? h('li', null, words, ' ', clock(timestamp), h('span', {class: 'quiet'}, `, in ${span(left)}`)) : null;
  };
  const {key} = state(round && round.state);
  const how = {GATHERING: 'Waiting since ', RECOVERING: 'Started at ', '': 'Since '}[key] || (ENDS.includes(key) ? 'Ended at ' : 'Running since ');
  const onlyVotes = key === 'GATHERING' && (round.members || []).every((m) => m.absent || ['STANDING_LEFT', 'STANDING_LAPSED'].includes(m.standing));
  return [
    cause.since ? h('li', null, how, clock(cause.since), h('span', {class: 'quiet'}, `, ${ago(cause.since)}`)) : null,
    until(onlyVotes ? 'The first vote expires at' : 'Times out at', cause.givesUpAt),
    isOnHold(cause, round) ? null : until(key === 'GATHERING' ? 'The gate opens at' : 'Next attempt at', cause.nextAttemptAt),
    until('Resynchronisation ends at', known.target.resync && known.target.resync.until),
  ].filter(Boolean);
}

function nextCommands({next = []}) {
  return [
    next.length ? h('ol', {class: 'next'}, next.map((n) => h('li', null, n.does ? h('p', {class: 'does'}, n.does, ':') : null, command(n.command)))) : null,
    next.some((n) => PLACEHOLDER.test(n.command)) ? h('p', {class: 'quiet small'}, 'Replace the highlighted values.') : null,
  ];
}

const beginsWith = (next, ...words) => words.every((word, i) => (next.arguments || [])[i] === word);

// The page has the table of regions, and a button that pauses.
const isOnPage = (next) => beginsWith(next, 'presence', '--target') || (mayAct() && beginsWith(next, 'presence', 'gate', '--pause'));

// One step is in view, as a button if the page has one. The other commands are a click away.
function nextStep(target, cause, round) {
  const all = (cause.next || []).filter((next) => !isOnPage(next));
  const step = all.some((next) => next.recommended) ? all.filter((next) => next.recommended) : all.slice(0, 1);
  const button = step.length === 1 && step[0].recommended ? buttonFor(target, step[0]) : null;
  const others = all.filter((next) => button || !step.includes(next));
  return [
    button ? h('p', {class: 'does next'}, step[0].does, ':') : nextCommands({next: step}),
    actionsFor(target, cause, round, button),
    others.length ? h('details', {class: 'others', 'data-key': 'commands'},
      h('summary', null, button ? 'Commands' : 'Other commands'), nextCommands({next: others})) : null,
  ];
}

function explanation({headline, reasons = []}, text) {
  return [h('p', {class: 'sentence'}, headline || text), reasons.length ? h('ul', {class: 'reasons'}, reasons.map((reason) => h('li', null, reason))) : null];
}

// A short headline, then the error, what it has left behind, its hint, and the rest of the daemon's explanation.
function failure(round, {reasons = []}) {
  const {failedStep, applierParty, message = ''} = round.outcome;
  const [error, ...advice] = message.split('\n');
  const isFile = failedStep && /^[\w.-]+$/.test(failedStep) && /\.sql(:\d+)?: /.test(error);
  return [
    h('p', {class: 'sentence'}, failedStep ? `Migration ${nameOfStep(round, failedStep)}` : 'The run', ' failed', applierParty ? ` in ${applierParty}.` : '.'),
    error ? h('code', {class: 'error'}, error) : null,
    advice.map((line) => h('p', {class: 'advice'}, line.startsWith('hint: ') ? [h('b', null, 'Hint: '), line.slice('hint: '.length)] : line)),
    reasons.map((reason) => h('p', {class: 'advice'}, reason)),
    isFile ? nextCommands({next: [{does: 'If the migration is wrong, edit it on a branch, and run', command: `syzygy withdraw ${failedStep} --corrected --reason "..."`}]}) : null,
  ];
}

// The end of a hold is what the reader has come for, so it precedes the explanation.
function holdEnd({nextAttemptAt: end}) {
  return h('p', {class: 'clocks lead'}, 'The hold ends at ', clock(end), `, in ${span(Date.parse(end) - now())}`);
}

// A pause outlasts the runs, so it is shown whatever they do.
function pauseNote({paused}, {label}) {
  if (!paused) return null;
  return h('p', {class: 'pause', 'data-pause': true}, label === 'Paused' ? 'Paused' : h('b', null, 'Post-deploy migrations are paused'),
    ` by ${paused.actor} since `, clock(paused.at), `: ${paused.reason}`);
}

function causeSection(target) {
  const cause = causeOf(target);
  const summary = known.summaries.get(target.name);
  const text = cause.text || (summary && summary.text);
  if (!text) return null;
  const attention = attentionOf({...summary, cause});
  const round = cause.label && !cause.roundId ? null : leading(target);
  const {key, tone: ended} = badge({...round, cause});
  const tone = attention === 'QUIET' ? ended : CAUSE_TONES[attention];
  const failed = key === 'FAILED' && attention === 'NEEDS_SOMEBODY' && !cause.label && !round.severReason && round.outcome;
  const counts = cause.counts || [];
  const times = clocks(cause, round);
  return h('section', {class: 'cause', 'data-tone': tone, 'data-attention': attention, 'data-key': 'cause', 'aria-label': 'Status and next steps'},
    isOnHold(cause, round) ? holdEnd(cause) : null,
    failed ? failure(round, cause) : explanation(cause, text),
    pauseNote(target, cause),
    counts.length ? h('ul', {class: 'counts'}, counts.map((count) => h('li', null, count))) : null,
    times.length ? h('ul', {class: 'clocks'}, times) : null,
    nextStep(target, cause, round || {}));
}
