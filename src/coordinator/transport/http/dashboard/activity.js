// ---- activity: a target's tenants and backfills, and the migrations that --unused-for holds (proto: Activity) ----

const BACKFILL_STATES = {QUEUED: 'No worker', RUNNING: 'Backfilling', PAUSED: 'Paused', FAILED: 'Failed', DONE: 'Complete', CANCELLED: 'Cancelled'};

const urgency = (of) => Object.keys(ATTENTION).indexOf(attentionOf(of));

function tenantsState({behind, failed, ended, waitingTenant}) {
  if (!behind) return 'None behind';
  if (failed) return failed === 1 ? 'Tenant failed' : 'Tenants failed';
  if (waitingTenant) return 'Waiting for a lock';
  return ended ? 'Tenants behind' : 'Migrating tenants';
}

// A target's tenants, holds and backfills, the most urgent first.
function activityOf(name) {
  const {tenants, holds = [], backfills = []} = known.activity.get(name) || {};
  const entry = (status, text, more) => ({cause: status.cause, label: {text, tone: CAUSE_TONES[attentionOf(status)]}, status, ...more});
  return [
    ...(tenants ? [entry(tenants.status, tenantsState(tenants), {tenants})] : []),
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

// What differs between the kinds of entry.
function activityParts({status, tenants, hold, backfill}) {
  if (tenants) {
    const {total, behind} = tenants;
    return {title: 'Tenants', data: {'data-key': 'tenants'},
      details: behind ? h('progress', {max: total, value: total - behind, 'aria-label': 'Tenants that are not behind'}) : null};
  }
  if (hold) return {title: 'Usage check', data: {'data-key': `hold-${status.party || ''}`, 'data-hold': hold.id}, details: holdDetails(hold)};
  return {title: `Backfill${backfill.table ? ` of ${backfill.table}` : ''}`, data: {'data-key': `backfill-${backfill.id}`, 'data-backfill': backfill.id},
    details: h('progress', {max: 100, value: backfill.percent || 0, 'aria-label': `Progress of backfill ${stepName(backfill)}`})};
}

function activitySection(entry) {
  const {cause, label, status} = entry;
  const {title, data, details} = activityParts(entry);
  const from = [status.party, status.host].filter(Boolean).join(' · ');
  return h('section', {class: 'cause activity', 'data-tone': label.tone, ...data},
    h('div', {class: 'title'}, h('h2', null, title), pill(label.text, label.tone)),
    h('p', {class: 'sentence'}, cause.text),
    details,
    h('ul', {class: 'clocks'},
      h('li', null, 'Since ', clock(cause.since)),
      h('li', null, `Last report ${ago(status.reportedAt)}`, from ? h('span', {class: 'quiet'}, `, from ${from}`) : null)),
    nextCommands(cause));
}
