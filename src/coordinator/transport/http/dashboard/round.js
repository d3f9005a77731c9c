// ---- round: one round, from who is missing to its last step ----

const STEPS_SHOWN = 14;
const TILES_SHOWN = 12;   // of those who are here; the others are named in a line

// The round that matters most, as the daemon judges it; else the one that holds the target, else the newest.
function leading(target) {
  const rounds = (target && target.rounds) || [];
  const holds = ['ELECTED', 'APPLYING', 'RECOVERING', 'INDETERMINATE'];
  return [...rounds, target && target.lastRound].find((r) => r && r.id === causeOf(target).roundId) || rounds.find((r) => holds.includes(state(r.state).key)) || rounds[0] ||
    (target && target.lastRound) || null;
}

function needed(round) {
  const quorum = round.quorum || {};
  return quorum.roster && quorum.roster.length ? quorum.roster.length : quorum.parties || 0;
}

function quorumText(quorum) {
  return quorum.roster && quorum.roster.length ? quorum.roster.join(', ') : plural(quorum.parties || 0, 'region', 'regions');
}

function roundSections(round, target) {
  return [pathSection(round), outcomeSection(round), partiesSection(round, target), stepsSection(round)].filter(Boolean);
}

// How far the round has come.
function pathSection(round) {
  const s = state(round.state);
  const stations = ['GATHERING', 'ELECTED', 'APPLYING'];
  if (s.key === 'RECOVERING') stations.push('RECOVERING');
  const ended = ENDS.includes(s.key);
  const never = ended && !round.electedAt;  // it ended while it gathered
  const shown = never ? ['GATHERING'] : stations;
  const at = ended ? shown.length : shown.indexOf(s.key);
  const items = shown.map((key, i) => h('li', {'data-at': i < at ? 'past' : i === at ? 'here' : 'ahead', 'aria-current': i === at && 'step'},
    STATES[key][0]));
  items.push(h('li', {'data-at': ended ? 'here' : 'ahead', 'aria-current': ended && 'step'}, ended ? s.text : 'Outcome'));
  return h('section', null, h('h2', {class: 'visually-hidden'}, 'State'), h('ol', {class: 'path', 'data-tone': s.tone}, items));
}

function outcomeSection(round) {
  const s = state(round.state);
  const notes = [];
  const outcome = round.outcome;
  if (outcome) {
    const whom = outcome.applierParty || '';
    const details = [
      whom ? `${s.key === 'SUCCEEDED' ? 'applied by' : s.key === 'FAILED' ? 'failed in' : 'run by'} ${whom}` : '',
      outcome.stepsDone ? `${plural(outcome.stepsDone, 'migration', 'migrations')}${s.key === 'SUCCEEDED' ? '' : ' done'}` : '',
      outcome.took && parseFloat(outcome.took) > 0 ? `in ${took(outcome.took)}` : '',
      outcome.failedStep ? `at migration ${nameOfStep(round, outcome.failedStep)}` : '',
      outcome.exitCode ? `exit code ${outcome.exitCode}` : '',
      outcome.inTarget ? 'recorded in the target database' : '',
    ].filter(Boolean).join(' · ');
    notes.push(h('p', {class: 'note', 'data-tone': s.tone, 'data-outcome': s.key}, outcome.message || s.text, details ? h('small', null, details) : null));
  }
  if (round.severReason) notes.push(h('p', {class: 'note', 'data-tone': 'neutral'}, `Aborted: ${round.severReason}`));
  if (round.waitsFor && !causeOf(round).text) notes.push(h('p', {class: 'note', 'data-tone': 'work'}, round.waitsFor));
  for (const other of s.key === 'GATHERING' ? [] : round.diverged || []) {  // while they gather, they stand side by side
    notes.push(h('p', {class: 'note', 'data-tone': 'bad'}, `The plan differs from that of ${(other.otherParties || []).join(', ') || 'another run'}.`,
      h('small', null, other.firstDifference || '')));
  }
  return notes.length ? h('section', null, h('h2', {class: 'visually-hidden'}, 'Outcome'), notes) : null;
}

function nameOfStep(round, id) {
  const step = ((round.plan && round.plan.steps) || []).find((s) => s.id === id);
  return step ? stepName(step) : id;
}

function party(name, tone, how, more) {
  return h('li', {class: 'party', 'data-key': `party-${name}`, 'data-tone': tone, 'data-party': name, 'data-absent': more && more.absent, 'data-applier': more && more.applier},
    h('p', {class: 'who'}, h('span', {class: 'body', 'aria-hidden': 'true'}), h('span', null, name)),
    how.filter(Boolean).map((line) => h('p', {class: 'how'}, line)), more && more.action);
}

const GONE = {LAPSED: 'stopped responding', LEFT: 'left', REPLACED: 'was replaced by a newer process'};

// One tile for each party: who is missing first, then who applies, then who is here.
function partiesSection(round, target) {
  const over = ENDS.includes(state(round.state).key);
  const gathers = state(round.state).key === 'GATHERING';
  const standing = (m) => short(m.standing, 'STANDING_');
  // Of a round that has gone to history, all others than those who counted only came to this target at some time.
  const kept = round === target.lastRound;
  const members = new Map();  // party -> its process that counts, else the one that came last
  for (const m of round.members || []) {
    if (kept && standing(m) !== 'COUNTED' && m.party !== (round.outcome || {}).applierParty) continue;
    if (!members.has(m.party) || standing(members.get(m.party)) !== 'COUNTED') members.set(m.party, m);
  }
  const here = [...members.values()].filter((m) => standing(m) === 'COUNTED');
  const present = round.present || here.length;
  const suspended = here.filter((m) => gathers && round.gate && regionOf(target, m.party).suspendedBy);
  // The table of regions then shows the same, and a region without a vote may well be running.
  const byVotes = gathers && (target.regions || []).length > 0 && here.some((m) => m.absent);
  const want = needed(round);
  const applier = round.applier || {};
  const outcome = round.outcome || {};
  const cause = round.cause || (target.cause && target.cause.roundId === round.id ? target.cause : {});
  const visits = new Map((target.visits || []).map((v) => [v.party, v]));
  const tiles = [];
  const elsewhere = new Set((target.rounds || []).filter((r) => r !== round && state(r.state).key === 'GATHERING').flatMap(counted));
  const urgent = attentionOf({cause}) === 'NEEDS_SOMEBODY';
  const offered = offersExcuse(cause);  // beside the sentence, already

  const mayExcuse = (name) => (cause.next || []).some((next) => beginsWith(next, 'target', 'excuse', target.name, name));

  const departed = cause.departed || [];
  const absent = new Set([...(round.missing || []), ...(cause.missing || []), ...departed]);
  const timedOut = state(round.state).key === 'EXPIRED' ? cause.here || [] : [];
  for (const name of timedOut) absent.delete(name);
  for (const [name, m] of members) if (['LAPSED', 'LEFT'].includes(standing(m)) && (!over || absent.has(name))) absent.add(name);
  if (gathers) for (const name of elsewhere) if (!here.some((m) => m.party === name)) absent.add(name);
  const word = over ? 'was missing' : !gathers ? 'no longer present' : byVotes ? 'has not voted'
    : absent.size > Math.max(0, want - present) ? 'possibly missing' : 'missing';  // more may come than are needed
  for (const name of absent) {
    const m = members.get(name);
    const visit = visits.get(name);
    if (gathers && elsewhere.has(name)) {
      const conflicts = (round.diverged || []).length > 0;  // otherwise it may only be a release behind
      tiles.push(party(name, conflicts && urgent ? 'bad' : 'wait', [h('b', null, conflicts ? 'has a different plan' : 'waits for other migrations')], {action: offered || !mayExcuse(name) ? null : excuseButton(target, name)}));
      continue;
    }
    tiles.push(party(name, over ? 'neutral' : urgent ? 'bad' : 'wait', [
      h('b', null, departed.includes(name) ? 'stopped waiting' : word),
      m && !byVotes ? [GONE[standing(m)], m.host].filter(Boolean).join(' · ') : '',
      visit ? `ran ${ago(visit.at)} with nothing to apply${visit.lastStep ? ` (last migration ${visit.lastStep})` : ''}` : '',
    ], {absent: true, action: !gathers || offered || departed.includes(name) ? null : excuseButton(target, name)}));
  }
  const unnamed = !gathers ? 0 : Math.max(0, want - present - absent.size);
  if (unnamed) tiles.push(party(plural(unnamed, 'more region', 'more regions'), 'neutral', [h('b', null, 'missing'), 'name unknown'], {absent: true}));

  const tile = (m) => {
    if (suspended.includes(m)) return party(m.party, 'wait', [h('b', null, 'vote suspended'), m.host]);
    const applies = applier.incarnation && m.incarnation === applier.incarnation;
    const ran = over && outcome.applierParty === m.party;
    const how = applies && !over ? (applier.settling ? 'is checking the outcome' : 'is applying')
      : ran ? {SUCCEEDED: 'applied it', FAILED: 'ran it and failed'}[state(round.state).key] || 'ran it'
      : over ? 'took part' : m.absent ? 'voted' : 'present';
    return party(m.party, applies && !over ? 'work' : ran && state(round.state).key !== 'SUCCEEDED' ? state(round.state).tone : 'good', [
      h('b', null, how),
      [m.host, abbreviated(m.release), m.joinedAt ? ['joined ', clock(m.joinedAt, true)] : ''].filter(Boolean).flatMap((part, i) => (i ? [' · ', part] : [part])),
      m.lent ? 'its vote for another plan includes these migrations' : '',
      m.mayApply || m.absent ? '' : 'votes only',
      m.absent && expires(m.voteUntil) && !over ? ['counts until ', clock(m.voteUntil)] : '',
      m.reason || '',
    ], {applier: applies && !over});
  };
  const important = (m) => (m.incarnation === applier.incarnation || (over && outcome.applierParty === m.party) ? 0 : 1);
  here.sort((a, b) => important(a) - important(b));
  tiles.push(...here.slice(0, TILES_SHOWN).map(tile));
  const rest = here.slice(TILES_SHOWN);

  const words = {SURPLUS: 'does not count', EXCUSED: 'excused', REPLACED: 'was replaced by a newer process', LAPSED: 'took part', LEFT: 'took part'};
  for (const m of members.values()) {
    if (standing(m) === 'COUNTED' || absent.has(m.party)) continue;
    const ran = over && outcome.applierParty === m.party;
    tiles.push(party(m.party, 'neutral', [h('b', null, ran ? 'ran it' : timedOut.includes(m.party) ? 'timed out' : words[standing(m)] || 'not counted'), m.host || '']));
  }
  const tookPart = [...members.values()].filter((m) => ['COUNTED', 'LAPSED', 'LEFT'].includes(standing(m)) && !absent.has(m.party)).length;
  const count = `${Math.max(present - suspended.length, over && round.electedAt ? tookPart : timedOut.length)} of ${want}`;
  const lists = [h('ul', {class: 'line'}, tiles),
    rest.length ? h('p', {class: 'rest'}, h('b', null, `${rest.length} more ${over ? 'took part' : 'are present'}: `), rest.map((m) => m.party).join(', ')) : null];
  if (!byVotes) return h('section', null, h('h2', null, `Regions: ${count}`), lists);
  return h('section', null, h('details', {'data-key': 'votes'}, h('summary', null, `Votes: ${count}`), lists));
}

function stepsSection(round) {
  const plan = round.plan || {};
  const steps = plan.steps || [];
  if (!steps.length) return null;
  const s = state(round.state);
  const progress = round.progress || null;
  const from = (round.applier && round.applier.fromStep) || 0;
  const outcome = round.outcome || {};
  const applying = s.key === 'APPLYING';
  const voted = round.votedSteps || 0;
  const failedAt = outcome.failedStep ? steps.findIndex((step) => step.id === outcome.failedStep) : -1;
  const at = failedAt >= 0 ? failedAt : progress ? progress.stepIndex || 0 : from;
  const done = s.key === 'SUCCEEDED' ? steps.length : s.key === 'FAILED' ? outcome.stepsDone || 0 : applying ? at : progress ? at : 0;
  const look = (i) => {
    if (i === failedAt && s.key !== 'SUCCEEDED') return ['✕', 'bad', 'failed'];
    if (i < done) return ['✓', 'good', 'done'];
    if (applying && i === at) return ['▶', 'work', 'running'];
    return ['·', 'neutral', 'pending'];
  };
  const first = Math.max(0, Math.min(at - 4, steps.length - STEPS_SHOWN));
  const list = steps.slice(first, first + STEPS_SHOWN).map((step, i) => {
    const [mark, tone, word] = look(first + i);
    const stage = short(step.stage, 'STAGE_').toLowerCase().replace('_', '-');
    const tags = [short(step.direction, 'DIRECTION_') === 'DOWN' ? 'down' : '', stage === 'unknown' ? 'stage unknown' : stage,
      step.atomic ? '' : 'no transaction', first + i < voted && voted < steps.length ? 'has its votes' : ''].filter(Boolean).join(' · ');
    const note = applying && first + i === at && progress && progress.note ? progress.note : '';
    return h('li', {'data-step': step.id, 'data-look': word},
      h('span', {class: 'mark', 'data-tone': tone}, h('span', {'aria-hidden': 'true'}, mark), h('span', {class: 'visually-hidden'}, word)),
      h('span', {class: 'id mono'}, plan.opaque ? `opaque plan ${stepName(step)}` : stepName(step), note ? h('span', {class: 'quiet'}, ` ${note}`) : null),
      h('span', {class: 'tags'}, tags));
  });
  const rest = steps.length - first - STEPS_SHOWN;
  const count = steps.some((step) => isLaterStep(step.id)) ? plural(steps.length, 'step', 'steps') : plural(steps.length, 'migration', 'migrations');
  if (first > 0) list.unshift(h('li', {class: 'more'}, `${first} earlier`));
  if (rest > 0) list.push(h('li', {class: 'more'}, `${rest} more`));
  return h('section', null,
    h('h2', null, `Plan: ${done} of ${count} done`),
    h('progress', {'data-tone': s.tone, max: steps.length, value: done, 'aria-label': `${done} of ${count} done`}),
    h('ol', {class: 'steps'}, list),
    h('p', {class: 'quiet mono plan-id'}, `plan ${String(round.planHash || '').slice(0, 12)} · run ${round.id || ''}`));
}
