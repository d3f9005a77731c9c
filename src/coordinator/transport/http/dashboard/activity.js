// ---- activity: a target's backfills, and the migrations that --unused-for holds (proto: Activity) ----

const BACKFILL_STATES = {QUEUED: 'No worker', RUNNING: 'Backfilling', PAUSED: 'Paused', FAILED: 'Failed', DONE: 'Complete', CANCELLED: 'Cancelled'};

const urgency = (of) => Object.keys(ATTENTION).indexOf(attentionOf(of));

// A target's holds and backfills, the most urgent first.
function activityOf(name) {
  const {holds = [], backfills = []} = known.activity.get(name) || {};
  const entry = (status, text, more) => ({cause: status.cause, label: {text, tone: CAUSE_TONES[attentionOf(status)]}, status, ...more});
  return [
    ...holds.map((hold) => entry(hold.status, 'In use', {hold})),
    ...backfills.map((backfill) => entry(backfill.status, backfill.throttle ? 'Throttled' : BACKFILL_STATES[short(backfill.state, 'STATE_')], {backfill})),
  ].sort((a, b) => urgency(a) - urgency(b));
}

// The summary to list: an entry that is more urgent than the target's rounds takes their place.
function withActivity(name) {
  const summary = known.summaries.get(name);
  const [entry] = activityOf(name);
  if (!entry || (summary && urgency(entry) >= urgency(summary))) return summary;
  return {...summary, name, cause: entry.cause, label: entry.label};
}

function holdDetails(hold) {
  const evidence = hold.evidence || [];
  if (!evidence.length) return null;
  return h('ul', {class: 'evidence'},
    evidence.map((one) => h('li', null, h('p', null, one.text), one.statement ? h('code', null, one.statement) : null)),
    hold.evidenceOmitted ? h('li', {class: 'quiet'}, `and ${hold.evidenceOmitted} more`) : null);
}

function activitySection({cause, label, status, hold, backfill}) {
  const from = [status.party, status.host].filter(Boolean).join(' · ');
  const key = hold ? `hold-${status.party || ''}` : `backfill-${backfill.id}`;
  return h('section', {class: 'cause activity', 'data-tone': label.tone, 'data-key': key, 'data-hold': hold && hold.id, 'data-backfill': backfill && backfill.id},
    h('div', {class: 'title'}, h('h2', null, hold ? 'Usage check' : `Backfill${backfill.table ? ` of ${backfill.table}` : ''}`), pill(label.text, label.tone)),
    h('p', {class: 'sentence'}, cause.text),
    hold ? holdDetails(hold) : h('progress', {max: 100, value: backfill.percent || 0, 'aria-label': `Progress of backfill ${stepName(backfill)}`}),
    h('ul', {class: 'clocks'},
      h('li', null, 'Since ', clock(cause.since)),
      h('li', null, `Last report ${ago(status.reportedAt)}`, from ? h('span', {class: 'quiet'}, `, from ${from}`) : null)),
    nextCommands(cause));
}
