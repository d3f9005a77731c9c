// ---- page: puts it together, and does what is clicked ----

function empty() {
  const svg = document.createElementNS('http://www.w3.org/2000/svg', 'svg');
  svg.setAttribute('viewBox', '0 0 220 90');
  svg.setAttribute('aria-hidden', 'true');
  const circle = (cx, cy, r, cls) => {
    const node = document.createElementNS('http://www.w3.org/2000/svg', 'circle');
    for (const [name, value] of Object.entries({cx, cy, r, class: cls})) node.setAttribute(name, value);
    svg.append(node);
  };
  circle(110, 45, 40, 'ring');
  circle(110, 45, 25, 'ring');
  circle(110, 45, 9, 'sun');
  circle(128, 28, 5, 'near');
  circle(76, 66, 6, 'far');
  return h('div', {class: 'empty'}, svg,
    h('h1', null, 'No targets yet'),
    h('p', null, 'A target appears here with its first pipeline:'),
    command('syzygy migrate --target orders --pre-deploy --region eu-west --regions eu-west,us-east --database URL --dir migrations'));
}

// "0041_add_email and 2 more"
function roundTitle(round) {
  const [step, ...rest] = (round.plan || {}).steps || [];
  return step ? stepName(step) + (rest.length ? ` and ${rest.length} more` : '') : '';
}

// An earlier round folds away, one that others are in too does not.
function other(round, target) {
  const s = badge(round);
  const live = !ENDS.includes(s.key);
  return h('details', {class: 'card', open: live, 'data-round': round.id, 'data-key': `round-${round.id}`},
    h('summary', null, pill(s.text, s.tone), h('span', null, live ? counted(round).join(', ') : roundTitle(round)),
      h('span', {class: 'quiet'}, clock(round.endedAt || round.openedAt))),
    roundSections(round, target));
}

function visitsSection(target) {
  const visits = target.visits || [];
  const excuses = target.excuses || [];
  if (!visits.length && !excuses.length) return null;
  return h('section', {class: 'card', 'data-key': 'visits'},
    excuses.length ? [h('h2', null, 'Excused'),
      excuses.map((e) => h('p', {class: 'excuse'}, h('b', null, e.party), ' until ', clock(e.until), `: ${e.reason || 'no reason given'}. This also covers later drops. `,
        act('await', 'Wait for it again…', {party: e.party, target: target.name})))] : null,
    visits.length ? [h('h2', null, 'Runs with nothing to apply in their stage'),
      h('div', {class: 'scroll'}, h('table', null,
        h('thead', null, h('tr', null, ['Region', 'When', 'Last migration', 'Release', 'Host'].map((t) => h('th', {scope: 'col'}, t)))),
        h('tbody', null, visits.map((v) => h('tr', {'data-visit': v.party}, h('th', {scope: 'row'}, v.party), h('td', null, ago(v.at)),
          h('td', {class: 'mono'}, v.lastStep || '–'), h('td', null, releaseName(v.release || '–')), h('td', null, v.host || '–'))))))] : null);
}

function facts(target) {
  const binding = target.binding || {};
  return h('p', {class: 'facts', 'data-key': 'facts'},
    binding.database ? h('span', null, `database ${binding.database}`) : null,
    binding.application && binding.application !== 'default' ? h('span', null, `application ${binding.application}`) : null,
    target.pin ? h('span', null, `pinned to ${quorumText(target.pin)}${target.pinReason ? `: ${target.pinReason}` : ''}`) : null);
}

function targetNodes(target) {
  const current = leading(target);
  const {label, storeLost} = known.targets.get(target.name) || {};
  const s = badge({...current, cause: target.cause, archived: target.archived, label: target.frozen ? {text: 'Frozen', tone: 'bad'} : label});
  const nodes = [h('div', {class: 'head', 'data-key': 'head'}, h('h1', null, target.name), pill(s.text, s.tone), flagsOf({paused: target.paused, storeLost}, s.text))];
  const activity = activityOf(target.name);
  const urgent = label ? activity.splice(0, 1) : [];  // more so than the release
  const behindAt = activity.findIndex(({tenants}) => tenants && tenants.behind);
  if (behindAt >= 0) urgent.push(...activity.splice(behindAt, 1));  // the rest of the page describes only the lead
  const ended = ({cause}) => attentionOf({cause}) === 'QUIET';
  nodes.push(...urgent.map(activitySection), causeSection(target), releaseSection(target), plansSection(target), regionsSection(target),
    ...activity.filter((entry) => !ended(entry)).map(activitySection));
  if (current) nodes.push(h('article', {class: 'card', 'data-round': current.id, 'data-key': `round-${current.id}`}, roundSections(current, target)));
  else if (!target.frozen) nodes.push(h('p', {class: 'card quiet'}, storeLost ? 'The store has lost the earlier runs.' : 'No migration has run yet.'));
  for (const round of target.rounds || []) if (round !== current) nodes.push(other(round, target));
  nodes.push(...activity.filter(ended).map(activitySection), visitsSection(target), historyCard(target), facts(target));
  return [nodes, `${target.name} · ${s.text}`];
}

// What a link to one round shows: the round, while the daemon still has it whole, and its events for as long as they are kept.
function roundNodes(target) {
  const round = [...(target.rounds || []), target.lastRound].find((r) => r && r.id === known.round);
  const told = pastRounds().find((r) => r.id === known.round);
  const s = badge(round || told || {});
  const at = (round && (round.endedAt || round.openedAt)) || (told && told.at);
  return [[
    h('div', {class: 'head', 'data-key': 'head'}, h('h1', null, h('a', {href: hashOf(target.name)}, target.name), ' / run'), round || told ? pill(s.text, s.tone) : null,
      at ? clock(at) : null),
    round ? h('article', {class: 'card', 'data-round': round.id}, roundSections(round, target))
      : told ? h('p', {class: 'card'}, told.text || s.text, told.applier ? h('small', {class: 'quiet'}, ` run by ${told.applier}`) : null)
      : h('p', {class: 'card quiet'}, known.eventsUpTo !== null ? 'This run was not found in the retained history.' : 'Loading…'),
    historyCard(target),
  ], `${target.name} · run · ${s.text}`];
}

function drawDetail() {
  const main = by('detail');
  main.toggleAttribute('data-urgent', [known.target || {}, ...activityOf(known.chosen)].some(({cause}) => attentionOf({cause}) === 'NEEDS_SOMEBODY'));
  const back = h('a', {class: 'back', href: '#/', 'data-key': 'back'}, '‹ All targets');
  document.body.toggleAttribute('data-empty', known.listed && !known.targets.size && !known.barriers.length);
  if (!known.chosen) {
    fill(main, !known.listed ? [] : [known.targets.size ? h('p', {class: 'quiet'}, 'All targets are archived.') : empty()]);
    return '';
  }
  const problem = known.problem ? h('p', {class: 'card', 'data-key': 'problem'}, known.problem) : null;
  if (!known.target) {
    fill(main, [back, h('div', {class: 'head', 'data-key': 'head'}, h('h1', null, known.chosen)), ...activityOf(known.chosen).map(activitySection),
      problem || h('p', {class: 'quiet'}, known.isRead ? "No migration has run for this target yet. If one has, the daemon's store has lost it." : 'Loading…')]);
    return known.chosen;
  }
  const [nodes, title] = known.round ? roundNodes(known.target) : targetNodes(known.target);
  fill(main, [back, problem, ...nodes].filter(Boolean));
  return title;
}

let drawing = false;
function draw() {
  if (drawing) return;
  drawing = true;
  const paint = () => {
    if (!drawing) return;
    drawing = false;
    const hadFocus = by('detail').contains(document.activeElement);
    drawConnection();
    const needs = drawHeader();
    drawTargets();
    const title = drawDetail();
    document.title = staleness() ? 'Stale · Syzygy' : [needs ? `(${needs}) ` : '', title ? `${title} · ` : '', 'Syzygy'].join('');
    if (hadFocus) keepFocus();
  };
  requestAnimationFrame(paint);
  setTimeout(paint, 100);  // a hidden tab has no frames
}

// For when the element that had the focus is gone, such as the button of an action that is done.
function keepFocus() {
  if (document.activeElement === document.body) by('detail').focus({preventScroll: true});
}

// ---- go ----

by('sign-in').addEventListener('submit', (event) => {
  event.preventDefault();
  signIn(by('token').value.trim());
  by('token').value = '';
  by('token').focus();  // for another try
});
by('act').addEventListener('close', keepFocus);

const DOES = {
  copy: async (button) => {
    const done = await copy(button.dataset.text);
    copied = done ? button.dataset.text : '';
    by('announce').textContent = done ? 'Copied' : 'The browser blocked copying. Select and copy the command manually.';
    setTimeout(() => { copied = ''; }, 3000);
  },
  search: (button) => {
    by('filter').value = button.dataset.text;
    by('filter').focus();
  },
  group: (button) => {
    by('filter').value = '';
    if (by('filter').offsetParent === null) {  // a phone that shows a target
      history.pushState(null, '', '#/');
      go();
    }
    drawTargets();
    const section = groupsShown[button.dataset.group].section;
    requestAnimationFrame(() => {
      section.scrollIntoView({block: 'start'});
      section.querySelector('a').focus({preventScroll: true});
    });
  },
  archived: () => {
    known.archived = !known.archived;
    if (!known.chosen) go();
  },
  kind: (button) => Object.assign(past, {kind: button.dataset.kind, shown: EVENTS_SHOWN}),
  earlier: async () => {
    past.shown += EVENTS_SHOWN;
    await loadEarlier();
  },
  'earlier-rounds': async () => {
    past.rounds += ROUNDS_SHOWN;
    await loadEarlier();
  },
  act: (button) => openAct({...button.dataset}),
  close: () => by('act').close(),
  'sign-out': () => signOut(''),
  skip: () => by('detail').focus(),
};

document.addEventListener('click', (event) => {
  const button = event.target.closest('[data-do]');
  if (!button) return;
  event.preventDefault();
  Promise.resolve(DOES[button.dataset.do](button)).then(draw);
});

document.addEventListener('input', (event) => {
  if (event.target.id === 'past') past.text = event.target.value;
  if (event.target.id === 'filter' || event.target.id === 'past') draw();
});

// "/" searches; the arrows walk through the list; Escape shows all again.
document.addEventListener('keydown', (event) => {
  const {target, key} = event;
  if (event.ctrlKey || event.metaKey || event.altKey || by('act').open) return;
  if (key === '/' && !/^(INPUT|TEXTAREA|SELECT)$/.test(target.nodeName)) {
    event.preventDefault();
    by('filter').focus();
  }
  if (target.id === 'filter' && key === 'Escape') {
    target.value = '';
    draw();
  }
  const inList = target.id === 'filter' || target.closest('#targets');
  if (!inList || (key !== 'ArrowDown' && key !== 'ArrowUp')) return;
  event.preventDefault();
  const lines = [...document.querySelectorAll('#targets a')];
  const next = lines.indexOf(target) + (key === 'ArrowDown' ? 1 : -1);
  (lines[next] || (next < 0 ? by('filter') : target)).focus();
});

window.addEventListener('hashchange', go);
window.addEventListener('online', connect);

let hiding = 0;
function setResting(isResting) {
  if (link.isResting === isResting) return;
  link.isResting = isResting;
  connect();
}
function onVisibility() {
  clearTimeout(hiding);
  if (document.hidden) hiding = setTimeout(() => setResting(true), HIDDEN_MS);
  else setResting(false);
  draw();
}
document.addEventListener('visibilitychange', onVisibility);
window.addEventListener('pagehide', disconnect);
window.addEventListener('pageshow', (event) => event.persisted && connect());

setInterval(() => document.hidden || draw(), 1000);  // clocks run, and data ages
document.body.dataset.view = address().target ? 'target' : 'list';
onVisibility();
const stored = sessionStorage.getItem(TOKEN_KEY);
if (stored) signIn(stored);
else connect();
