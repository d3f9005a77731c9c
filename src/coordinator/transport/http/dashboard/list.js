// ---- list: the header, the targets by how much they need somebody, and the barriers ----

const TARGETS_SHOWN = 1000;
const FIRST_SHOWN = 60;    // what fills a screen is drawn first, the rest when that has been seen
const BARRIERS = {WAITING: ['Waiting', 'wait'], OPEN: ['Reached', 'good'], SEVERED: ['Aborted', 'neutral']};

const rows = new Map();    // name -> {summary, chosen, node}: what stands already stays the same node
let shownAtMost = FIRST_SHOWN;
const groupsShown = {};    // attention -> {section, heading, list}

// What a target's own label may hide. Both outlast its runs.
function flagsOf(summary, label) {
  return [summary.paused && label !== 'Paused' ? pill('Paused', 'work') : null, summary.storeLost ? pill('Store lost', 'work') : null];
}

function row(summary) {
  const chosen = summary.name === known.chosen;
  const before = rows.get(summary.name);
  if (before && before.summary === summary && before.chosen === chosen) return before.node;
  const s = badge(summary);
  const text = causeOf(summary).text || summary.text || '';
  const node = before ? before.node : h('li', null, h('a', {href: hashOf(summary.name), 'data-target': summary.name}));
  const anchor = node.firstChild;
  if (chosen) anchor.setAttribute('aria-current', 'page');
  else anchor.removeAttribute('aria-current');
  anchor.replaceChildren(h('span', {class: 'row'}, h('span', {class: 'name'}, summary.name), flagsOf(summary, s.text), pill(s.text, s.tone)),
    h('span', {class: 'text', title: text}, text));
  rows.set(summary.name, {summary, chosen, node});
  return node;
}

function group(key) {
  if (!groupsShown[key]) {
    const heading = h('h2', {id: `group-${key}`, 'data-tone': ATTENTION[key].tone});
    const list = h('ul', {'aria-labelledby': `group-${key}`});
    groupsShown[key] = {section: h('section', {'data-attention': key}, heading, list), heading, list};
  }
  return groupsShown[key];
}

function drawTargets() {
  const wanted = by('filter').value.trim();
  const groups = grouped(wanted);
  const found = Object.values(groups).reduce((n, summaries) => n + summaries.length, 0);
  by('count').textContent = wanted ? `${found} of ${listedTargets().length}` : '';
  by('archived').hidden = ![...known.targets.values()].some((summary) => summary.archived);
  by('archived').setAttribute('aria-pressed', String(known.archived));
  for (const name of rows.keys()) if (!known.targets.has(name)) rows.delete(name);
  const focused = document.activeElement;
  const sections = [];
  let room = shownAtMost;
  for (const [key, summaries] of Object.entries(groups)) {
    if (!summaries.length) continue;
    const {section, heading, list} = group(key);
    const text = `${ATTENTION[key].title} · ${summaries.length}`;
    if (heading.textContent !== text) heading.textContent = text;
    const lines = summaries.slice(0, room).map(row);
    room -= lines.length;
    if (lines.length < summaries.length && shownAtMost === TARGETS_SHOWN) lines.push(h('li', {class: 'quiet'}, `${summaries.length - lines.length} more; use the search to find them`));
    place(list, lines);
    sections.push(section);
  }
  const barriers = known.barriers.filter((barrier) => matches(`${barrier.namespace}\n${barrier.text}`.toLowerCase(), wanted, barrier.namespace));
  if (barriers.length) sections.splice(sections.findIndex((s) => s.dataset.attention === 'QUIET') >>> 0, 0, barriersSection(barriers));
  if (!sections.length && wanted && known.listed && known.targets.size) sections.push(nothingFound(wanted));
  place(by('targets'), sections);
  if (found > shownAtMost && shownAtMost < TARGETS_SHOWN) {
    setTimeout(() => {
      shownAtMost = TARGETS_SHOWN;
      draw();
    }, 50);
  }
  if (focused !== document.activeElement && focused.isConnected) focused.focus({preventScroll: true});  // its line has moved
}

const nothing = h('p', {class: 'nothing', role: 'status'});

function nothingFound(wanted) {
  fill(nothing, [h('span', null, `No target matches “${wanted}”. You can search by name, state, region or migration.`),
    h('button', {type: 'button', class: 'plain', 'data-do': 'search', 'data-text': ''}, 'Show all')]);
  return nothing;
}

const barriersShown = h('section', {id: 'barriers', 'aria-label': 'Barriers'});

function barriersSection(barriers) {
  fill(barriersShown, [h('h2', null, `Barriers · ${barriers.length}`), h('ul', null, barriers.slice(0, TARGETS_SHOWN).map((barrier) => {
    const [text, tone] = BARRIERS[short(barrier.state, 'BARRIER_STATE_')] || ['?', 'neutral'];
    return h('li', {'data-barrier': barrier.namespace, 'data-key': barrier.namespace},
      h('span', {class: 'row'}, h('span', {class: 'name'}, barrier.namespace), pill(text, tone)), h('span', {class: 'text'}, barrier.text));
  }))]);
  return barriersShown;
}

// What the header says in place of a number of failures. Only current data can show that all is well.
function verdict(summaries) {
  if (staleness()) return ['Status unknown', 'bad'];
  if (!isCurrent() || !summaries.length) return null;
  const lost = summaries.filter((summary) => summary.storeLost).length;
  if (lost) return [`${plural(lost, 'target', 'targets')} may have lost a pause`, 'work'];
  // A pause is deliberate, but only an operator ends it.
  const paused = summaries.filter((summary) => summary.paused || (summary.label || {}).text === 'Paused').length;
  if (paused) return [`${paused} paused`, 'work'];
  if (link.health.storeWarning || link.health.frozenTargets) return ['Check the daemon', 'work'];
  return summaries.some((summary) => attentionOf(summary) === 'NEEDS_SOMEBODY') ? null : ['No action required', 'good'];
}

// The number of targets per status. Each links to its group.
function drawHeader() {
  const summaries = listedTargets();
  const counts = Object.fromEntries(Object.keys(ATTENTION).map((key) => [key, 0]));
  for (const summary of summaries) ++counts[attentionOf(summary)];
  const buttons = Object.entries(counts).filter(([, n]) => n > 0).map(([key, n]) =>
    h('button', {type: 'button', class: 'count', 'data-key': key, 'data-tone': ATTENTION[key].tone, 'data-do': 'group', 'data-group': key}, ATTENTION[key].count(n)));
  const [text, tone] = verdict(summaries) || [];
  if (text) buttons.splice(counts.NEEDS_SOMEBODY ? 1 : 0, 0, h('span', {class: 'calm', 'data-key': 'verdict', 'data-tone': tone}, text));
  fill(by('needs'), buttons);
  const [calm, alarm] = ['%23f5b545', '%23e5484d'];  // the sun of the icon, seen in a row of tabs
  const isAlarmed = counts.NEEDS_SOMEBODY > 0 || staleness() !== '';
  const icon = by('icon');
  const href = icon.getAttribute('href').replace(isAlarmed ? calm : alarm, isAlarmed ? alarm : calm);
  if (href !== icon.getAttribute('href')) icon.setAttribute('href', href);
  return counts.NEEDS_SOMEBODY;
}

// The lines of the banner, and whether they only need to be read.
function notices() {
  if (link.state === 'signed out') return [link.fault ? [h('p', null, link.fault)] : [], false];
  if (staleness()) {
    const since = link.confirmedAt + clockOffset;
    // A screen reader would repeat the alert whenever the age changes.
    const age = link.confirmedAt ? ['This page is stale. It shows the state at ', clock(new Date(since).toISOString(), true),
      h('span', {'aria-hidden': 'true', 'data-age': true}, `, ${span(now() - since)} ago`), '. '] : null;
    return [[h('p', null, age, 'Retrying automatically.'), h('p', {class: 'why'}, staleness())], false];
  }
  const {storeWarning, frozenTargets, resynchronisingTargets} = link.health;
  const lines = [
    frozenTargets && `Frozen targets: ${frozenTargets} (see the daemon's log).`,
    storeWarning,
    link.storeResetAt && ["The daemon's store was emptied or replaced at ", clock(new Date(link.storeResetAt).toISOString()),
      '. Earlier targets, failures and pauses may be gone.'],
    resynchronisingTargets && `Resynchronising targets: ${resynchronisingTargets}, because the store was restored or reset.`,
  ];
  return [lines.filter(Boolean).map((line) => h('p', null, line)), !frozenTargets && !storeWarning];
}

function drawConnection() {
  const isSignedOut = link.state === 'signed out';
  const [text, tone] = isSignedOut ? ['Token required', 'work']
    : link.health.notReady ? ['Not ready', 'bad']
    : staleness() ? ['Connection lost', 'bad']
    : isCurrent() ? ['Live', 'good'] : ['Connecting', 'neutral'];
  by('connection').dataset.tone = tone;
  by('connection').toggleAttribute('data-live', isCurrent());
  if (by('connection-text').textContent !== text) by('connection-text').textContent = text;
  document.body.toggleAttribute('data-stale', staleness() !== '');
  const [lines, isRoutine] = notices();
  by('banner').hidden = !lines.length;
  by('banner').toggleAttribute('data-routine', isRoutine);
  fill(by('banner'), lines);
  if (link.health.store || isSignedOut) by('store').textContent = isSignedOut ? '' : `Store ${link.health.store}`;
  by('read-only').hidden = mayAct();
  by('sign-out').hidden = !sessionStorage.getItem(TOKEN_KEY);
  if (by('layout').hidden !== isSignedOut) showSignIn(isSignedOut);
}

function showSignIn(isWanted) {
  by('layout').hidden = isWanted;
  by('sign-in').hidden = !isWanted;
  by('act').close();
  by('act').replaceChildren();
  by('announce').textContent = '';
  by(isWanted ? 'token' : 'detail').focus();
}
