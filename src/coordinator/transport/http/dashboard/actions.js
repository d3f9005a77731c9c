// ---- actions: what an operator can do here, where the reason for it stands. Each is asked for with a reason, and kept under a name. ----

const ACTOR_KEY = 'syzygy-actor';
const ACTION_MS = 15000;  // the daemon writes to its store three times

// The daemon judges every request, and says which role asks.
const mayAct = () => !['viewer', 'reporter', 'party'].includes(role);

const act = (what, words, details) => (mayAct() ? h('button', {type: 'button', class: 'act', 'data-do': 'act', 'data-act': what,
  ...Object.fromEntries(Object.entries(details || {}).map(([key, value]) => [`data-${key}`, value]))}, words) : null);

const regionOf = (target, name) => ((target && target.regions) || []).find((region) => region.party === name) || {};

// A region that is idle or was rolled back is not down, and continuing without it would break its release.
function excuseButton(target, name) {
  const {idleRelease, rolledBackFrom} = regionOf(target, name);
  return idleRelease || rolledBackFrom ? null : act('excuse', 'Excuse region…', {party: name, target: target.name});
}

const excuseWarning = (target, name) => regionOf(target, name).excuseWarning || (target || {}).excuseWarning;

// The daemon suggests an excuse only for a region that may be down.
const offersExcuse = ({missing = [], next = []}) => missing.length === 1 && next.some((one) => beginsWith(one, 'target', 'excuse'));

// The button that does what a suggested command does; null if there is none.
function buttonFor(target, next) {
  const of = {target: target.name, primary: true};
  if (beginsWith(next, 'presence', 'gate', '--resume')) return act('resume', 'Resume…', of);
  if (beginsWith(next, 'presence', 'confirm-gone', '--unreported')) return act('unreported', 'Confirm stopped…', of);
  return beginsWith(next, 'presence', 'confirm-gone') ? act('gone', 'Confirm stopped…', {...of, party: next.arguments[2]}) : null;
}

// Beside the sentence that says why it stands still. `primary` is the button of the next step, or null.
function actionsFor(target, cause, round, primary) {
  const {key} = state(round.state);
  const of = {target: target.name, round: round.id};
  const missing = cause.missing || [];
  const mayPause = ((target.releaseStatus || {}).pending || []).some((one) => one.stage !== 'STAGE_PRE_DEPLOY') || (key === 'GATHERING' && round.gate);
  const buttons = [
    target.paused ? act('resume', 'Resume…', of) : mayPause ? act('pause', 'Pause…', of) : null,
    key === 'GATHERING' && offersExcuse(cause) ? act('excuse', `Continue without ${missing[0]}…`, {...of, party: missing[0]}) : null,
    key === 'GATHERING' ? act('sever', 'Abort…', of) : null,
    // The votes for a failed migration wait in a later run, which the daemon finds by itself.
    key === 'FAILED' && (target.rounds || []).some((r) => state(r.state).key === 'GATHERING') ? act('sever', 'Abort…', {target: target.name}) : null,
    ['ELECTED', 'APPLYING', 'RECOVERING'].includes(key) && !round.severReason ? act('sever', 'Stop migration…', of) : null,
    // With a database, resolving claims its fence first, which only the command can.
    key === 'INDETERMINATE' && !target.binding ? act('resolve', 'Resolve…', of) : null,
  ].filter((button) => button && !(primary && primary.dataset.act === button.dataset.act));
  return primary || buttons.length ? h('p', {class: 'actions'}, primary, buttons) : null;
}

const ACTS = {
  excuse: {
    title: (d) => `Continue without ${d.party}`,
    what: (d) => `Target ${d.target} will stop waiting for ${d.party}. If all other regions are ready, the migration can start immediately. ` +
      `${d.party} will then have nothing to apply.`,
    fields: (d) => [
      excuseWarning(known.target, d.party) ? h('p', {class: 'note', 'data-tone': 'bad', 'data-warning': true}, excuseWarning(known.target, d.party)) : null,
      h('label', null, 'Duration', h('select', {name: 'for'}, [['1800s', '30 minutes'], ['7200s', '2 hours'], ['28800s', '8 hours'], ['86400s', '1 day']]
        .map(([value, text]) => h('option', {value, selected: value === '7200s'}, text)))),
    ],
    button: 'Excuse region',
    send: (d, form, common) => post(`${pathOf(d.target)}/set`, {...common(), excuse: {party: d.party, reason: form.reason}, excuseFor: form.for, newName: true}),  // the daemon named it, nobody typed it
  },
  await: {
    title: (d) => `Wait for ${d.party} again`,
    what: (d) => `${d.party} will be required again for the migrations of ${d.target}.`,
    fields: () => [],
    button: 'End excuse',
    send: (d, form, common) => post(`${pathOf(d.target)}/set`, {...common(), excuse: {party: d.party}, excuseFor: '0s'}),
  },
  gone: {
    title: (d) => `Confirm that the silent instances of ${d.party} have stopped`,
    what: () => 'These instances stopped reporting but may still be running. Check first: a post-deploy migration can break old code.',
    fields: () => [h('label', {class: 'check'}, h('input', {type: 'checkbox', name: 'looked', required: true}), 'I have verified that they are not running')],
    button: 'Confirm',
    send: (d, form, common) => post(`${pathOf(d.target)}/gate`, {...common(), confirmGone: d.party}),
  },
  unreported: {
    title: (d) => `Confirm that the previous release of ${d.target} has stopped`,
    what: () => 'No earlier release has reported, so the daemon cannot see it. Check every region first: a post-deploy migration can break old code.',
    fields: () => [h('label', {class: 'check'}, h('input', {type: 'checkbox', name: 'looked', required: true}), 'I have verified that it is not running')],
    button: 'Confirm',
    send: (d, form, common) => post(`${pathOf(d.target)}/gate`, {...common(), confirmUnreported: true}),
  },
  pause: {
    title: (d) => `Pause the post-deploy migrations of ${d.target}`,
    what: () => 'No post-deploy migration starts until you resume them, so a rollback stays possible. Votes and deployments are not affected.',
    fields: () => [],
    button: 'Pause',
    send: (d, form, common) => post(`${pathOf(d.target)}/gate`, {...common(), pause: true}),
  },
  resume: {
    title: (d) => `Resume the post-deploy migrations of ${d.target}`,
    what: () => 'A migration that waits for nothing else can start immediately, and may rule out a rollback. ' +
      'That includes a reverted migration that the deployed release still has.',
    fields: () => [],
    button: 'Resume',
    send: (d, form, common) => post(`${pathOf(d.target)}/gate`, {...common(), resume: true}),
  },
  endOverride: {
    title: (d) => `End the override of the release gate for ${d.target}`,
    what: () => 'Post-deploy migrations will wait again for the instances that they would break. A migration that has started continues.',
    fields: () => [],
    button: 'End override',
    send: (d, form, common) => post(`${pathOf(d.target)}/gate`, {...common(), close: true}),
  },
  sever: {
    title: (d) => `Abort the run of ${d.target}`,
    what: () => 'A waiting run is cancelled immediately: its votes end, and its pipelines exit with code 83. ' +
      'A running migration is asked to stop; committed migrations are not rolled back.',
    fields: () => [],
    button: 'Abort',
    send: (d, form, common) => post(`${pathOf(d.target)}/sever`, {...common(), ...(d.round ? {roundId: d.round} : {})}),
  },
  resolve: {
    title: (d) => `Record the outcome for ${d.target}`,
    what: () => 'The outcome is unknown, so the target is blocked. Verify that the lost run has stopped, check what it changed, then record the outcome.',
    fields: () => [
      h('fieldset', null, h('legend', null, 'Outcome'),
        h('label', null, h('input', {type: 'radio', name: 'as', value: 'ROUND_STATE_SUCCEEDED', required: true}), 'Succeeded: all changes were applied'),
        h('label', null, h('input', {type: 'radio', name: 'as', value: 'ROUND_STATE_FAILED', required: true}), 'Failed: it can be retried')),
      h('label', {class: 'check'}, h('input', {type: 'checkbox', name: 'gone', required: true}), 'I have verified that its processes and sessions have ended'),
    ],
    button: 'Record outcome',
    send: async (d, form, common) => {
      const path = `${pathOf(d.target)}/resolve`;
      const begun = await post(path, {...common(), roundId: d.round, revision: d.revision, phase: 'PHASE_BEGIN'});
      return post(path, {...common(), roundId: d.round, phase: 'PHASE_FINISH', token: begun.token, verdict: form.as, attestStopped: form.gone === 'on'});
    },
  },
};

const post = (path, body) => ask(path, {body, timeout: ACTION_MS});

// crypto.randomUUID() is only there over HTTPS and on this machine.
const random = () => [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, '0')).join('');

const NOT_BLANK = {required: true, pattern: '.*\\S.*', title: 'Enter more than spaces.'};

function openAct(details) {
  const dialog = by('act');
  const how = ACTS[details.act];
  const d = {...details, revision: known.target ? known.target.revision : '0'};  // what was seen when it was decided
  const incarnation = `dashboard-${random()}`;
  let sequence = 0;
  const said = h('p', {class: 'note', 'data-tone': 'bad', role: 'alert', hidden: true});
  const submit = h('button', {type: 'submit'}, how.button);
  const form = h('form', null,
    h('h2', {id: 'act-title'}, how.title(d)),
    h('p', null, how.what(d)),
    how.fields(d),
    h('label', null, 'Reason', h('input', {name: 'reason', ...NOT_BLANK, maxlength: '500', autocomplete: 'off', placeholder: 'Recorded in the history'})),
    h('label', null, 'Your name', h('input', {name: 'actor', ...NOT_BLANK, maxlength: '100', autocomplete: 'name'})),
    said,
    h('p', {class: 'actions'}, submit, h('button', {type: 'button', class: 'plain', 'data-do': 'close'}, 'Cancel')));
  form.elements.actor.value = localStorage.getItem(ACTOR_KEY) || '';
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    const values = Object.fromEntries(new FormData(form));
    localStorage.setItem(ACTOR_KEY, values.actor);
    submit.disabled = true;
    try {
      await how.send(d, values, () => ({request: {incarnation, sequence: String(++sequence)}, actor: values.actor, reason: values.reason}));
      dialog.close();
      detailsDue.ring();
      by('announce').textContent = `Done: ${how.title(d)}`;
    } catch (error) {
      if (error instanceof Unauthorised) return signOut(error.message);
      said.textContent = error instanceof Refused ? error.message : `${error.message} The outcome is unknown, so check the history before you try again.`;
      said.hidden = false;
      draw();
    } finally {
      submit.disabled = false;
    }
  });
  dialog.replaceChildren(form);
  dialog.showModal();
  form.elements.reason.focus();
}
