// ---- history: the rounds of a target, each with a link, and what happened in them ----

const ROUNDS_SHOWN = 8;
const EVENTS_SHOWN = 40;

const KINDS = {
  all: ['All', () => true],
  outcomes: ['Runs', (e, kind) => /^(ROUND_|APPLIER_|SEVERED|DIVERGED|CONVERGED|RESOLUTION)/.test(kind)],
  parties: ['Regions', (e, kind) => kind.startsWith('PARTY_')],
  operators: ['Operators', (e, kind) => Boolean(e.actor) || ['PIN_SET', 'EXCUSED', 'EXCUSE_ENDED', 'ACKNOWLEDGED'].includes(kind)],
  steps: ['Progress', (e, kind) => kind === 'STEP_PROGRESS'],
};
const UNFILTERED = {kind: 'all', text: '', shown: EVENTS_SHOWN, rounds: ROUNDS_SHOWN};
const past = {...UNFILTERED};  // how the reader looks at the chosen target's history

function eventText(event) {
  const kind = short(event.kind, 'EVENT_KIND_');
  if (kind === 'ROUND_MOVED') {
    return `The run ${MOVES[short(event.stateTo, 'ROUND_STATE_')] || 'changed state'}${event.text ? `: ${reasonOf(event)}` : ''}`;
  }
  if (kind === 'RELEASE_CAME' && event.text) return `First ${abbreviated(event.text)} instance in ${event.party} started`;
  if (kind === 'RELEASE_GONE' && event.text) return `Last ${abbreviated(event.text)} instance in ${event.party} stopped`;
  if (kind === 'VOTE_STANDS' && !event.roundId) return `${event.party} ${abbreviated(event.text)}`;
  if (kind === 'GATE_SET' && event.text) {
    const sentence = event.party && event.text.startsWith(event.party) ? event.text : capitalised(event.text);
    return event.actor ? `${sentence} (by ${event.actor})` : sentence;
  }
  if (kind === 'PARTY_VISITED' && event.text) return `${event.party} ${EVENTS[kind]}${event.text.replace(/^[^;]*/, '')}`;
  const words = EVENTS[kind] || kind.toLowerCase().replaceAll('_', ' ');
  const whole = event.party && words[0] === words[0].toLowerCase() ? `${event.party} ${words}` : words;
  return [whole, event.text ? `: ${event.text}` : '',
    event.actor ? ` (by ${event.actor})` : ''].join('');
}

// Rounds as their events tell them, newest first: who ran it, and how it ended.
function pastRounds() {
  const rounds = new Map();
  for (const event of known.events) {  // newest first
    if (!event.roundId) continue;
    const round = rounds.get(event.roundId) || {id: event.roundId, at: event.at, state: 'ROUND_STATE_GATHERING', moved: false, parties: new Set()};
    const kind = short(event.kind, 'EVENT_KIND_');
    if (kind === 'ROUND_MOVED' && !round.moved) Object.assign(round, {moved: true, state: event.stateTo, text: reasonOf(event), at: event.at});
    // The last region that was chosen may only have found the outcome in the database, so prefer the last that applied.
    if (kind === 'ROUND_MOVED' && event.stateTo === 'ROUND_STATE_APPLYING' && !round.hasApplied) Object.assign(round, {hasApplied: true, applier: ''});
    if (kind === 'APPLIER_GRANTED' && !round.applier) round.applier = event.party;
    if (kind === 'PARTY_JOINED') round.parties.add(event.party);
    rounds.set(event.roundId, round);
  }
  return [...rounds.values()].filter((round) => round.moved || round.parties.size);
}

function roundsList(target) {
  const rounds = pastRounds();
  if (!rounds.length) return null;
  return [
    h('h2', null, 'Runs'),
    h('ol', {class: 'rounds'}, rounds.slice(0, past.rounds).map((round) => {
      const s = badge((known.target.rounds || []).find((r) => r.id === round.id && r.state === round.state) || round);
      return h('li', {'data-key': round.id}, h('a', {href: hashOf(target, round.id), 'data-round-link': round.id},
        pill(s.text, s.tone), h('span', {class: 'when'}, clock(round.at)),
        h('span', {class: 'quiet'}, [round.applier ? `run by ${round.applier}` : '', plural(round.parties.size, 'region', 'regions'), round.text].filter(Boolean).join(' · '))));
    })),
    rounds.length > past.rounds || known.more
      ? h('button', {type: 'button', class: 'plain', 'data-do': 'earlier-rounds'}, 'Earlier runs') : null,
  ];
}

function historyCard(target) {
  const [, wanted] = KINDS[past.kind];
  const found = known.events.filter((e) => (!known.round || e.roundId === known.round) && wanted(e, short(e.kind, 'EVENT_KIND_')) &&
    matches(eventText(e).toLowerCase(), past.text.trim()));
  let day = '';
  const lines = found.slice(0, past.shown).flatMap((e) => {
    const at = moment(e.at);
    const line = h('li', {'data-key': e.revision}, h('time', {datetime: e.at, title: wholly(at)}, at.second), h('span', {class: 'what'}, eventText(e)));
    if (at.day === day) return [line];
    day = at.day;
    return [h('li', {class: 'day', 'data-key': day}, day, h('span', null, ` ${at.zone}`)), line];
  });
  return h('section', {class: 'card', 'data-key': 'history'},
    known.round ? null : roundsList(target.name),
    h('h2', null, 'History'),
    h('div', {class: 'kinds', role: 'group', 'aria-label': 'Filter the history'},
      Object.entries(KINDS).map(([key, [title]]) => h('button',
        {type: 'button', class: 'plain', 'data-do': 'kind', 'data-kind': key, 'aria-pressed': String(key === past.kind)}, title)),
      h('input', {type: 'search', id: 'past', placeholder: 'Region, migration or word', 'aria-label': 'Search the history', autocomplete: 'off', spellcheck: 'false'})),
    lines.length ? h('ol', {class: 'events'}, lines)
      : h('p', {class: 'quiet nothing'}, known.events.length ? 'No loaded events match.' : known.eventsUpTo === null ? 'Loading…' : 'No events yet.'),
    found.length > past.shown || known.more ? h('button', {type: 'button', class: 'plain', 'data-do': 'earlier'}, 'Earlier') : null);
}
