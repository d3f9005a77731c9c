// ---- list: the header, the targets by how much they need somebody, and the barriers ----

const TARGETS_SHOWN = 1000;
const FIRST_SHOWN = 60;    // what fills a screen is drawn first, the rest when that has been seen
const BARRIERS = {WAITING: ['Waiting', 'wait'], OPEN: ['Reached', 'good'], SEVERED: ['Aborted', 'neutral']};

const rows = new Map();    // name -> {summary, chosen, node}: what stands already stays the same node
let shownAtMost = FIRST_SHOWN;
const groupsShown = {};    // attention -> {section, heading, list}

function row(summary) {
  const chosen = summary.name === known.chosen;
  const before = rows.get(summary.name);
  if (before && before.summary === summary && before.chosen === chosen) return before.node;
  const s = badge(summary);
  const text = causeOf(summary).text || summary.text || '';
  const node = before ? before.node : h('li', null, h('a', {href: hashOf(summary.name), 'data-target': summary.name}));
  const link = node.firstChild;
  if (chosen) link.setAttribute('aria-current', 'page');
  else link.removeAttribute('aria-current');
  link.replaceChildren(h('span', {class: 'row'}, h('span', {class: 'name'}, summary.name), pill(s.text, s.tone)),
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
  const barriers = known.barriers.filter((barrier) => matches(`${barrier.namespace}\n${barrier.text}`.toLowerCase(), wanted));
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

// The number of targets per status. Each links to its group.
function drawHeader() {
  const counts = Object.fromEntries(Object.keys(ATTENTION).map((key) => [key, 0]));
  for (const summary of listedTargets()) ++counts[attentionOf(summary)];
  const isCurrent = known.listed && known.targets.size > 0 && (!ready || ready.ok) && !lostAt;
  const shown = Object.entries(counts).filter(([key, n]) => n > 0 || (key === 'NEEDS_SOMEBODY' && isCurrent));
  // A pause is deliberate, but only an operator ends it.
  const paused = listedTargets().filter((summary) => causeOf(summary).label === 'Paused' || (summary.label || {}).text === 'Paused').length;
  const calmText = paused ? `${paused} paused` : 'No action required';
  fill(by('needs'), shown.map(([key, n]) => (n === 0 ? h('span', {class: 'calm', 'data-key': key, 'data-tone': paused ? 'work' : 'good'}, calmText)
    : h('button', {type: 'button', class: 'count', 'data-key': key, 'data-tone': ATTENTION[key].tone, 'data-do': 'group',
      'data-group': key}, ATTENTION[key].count(n)))));
  const [calm, alarm] = ['%23f5b545', '%23e5484d'];  // the sun of the icon, seen in a row of tabs
  const icon = by('icon');
  const href = icon.getAttribute('href').replace(counts.NEEDS_SOMEBODY ? calm : alarm, counts.NEEDS_SOMEBODY ? alarm : calm);
  if (href !== icon.getAttribute('href')) icon.setAttribute('href', href);
  return counts.NEEDS_SOMEBODY;
}

let lostAt = null;
let ready = null;  // what /readyz said last: {ok, detail}; null: nothing yet

// The daemon may live and yet be unable to do anything: its store is away, or full. Some targets of it may stand still, too.
async function checkReady() {
  try {
    const response = await fetch('readyz', {cache: 'no-store'});
    const text = await response.text();
    let detail = text;
    if (!response.ok) {
      try {
        detail = JSON.parse(text).detail || text;
      } catch { /* a proxy's page */ }
    }
    const [, store] = /^ready: (.*)$/m.exec(text) || [];
    if (store) by('store').textContent = `Store ${store}`;
    const still = text.split('\n').filter((line) => /^(frozen|resynchronising) targets/.test(line)).map(capitalised).join('. ');
    ready = response.ok ? {ok: true, detail: still} : {ok: false, detail};
  } catch {
    ready = null;  // the streams say that the connection is lost
  }
  draw();
}

function drawConnection() {
  const node = by('connection');
  const live = links.all === 'live' && (links.one === 'live' || links.one === 'idle' || links.one === 'refused');
  const lost = links.all === 'lost' || links.all === 'refused' || links.one === 'lost';
  const stuck = live && ready && !ready.ok;
  if (live) lostAt = null;
  else if (lost && !lostAt) lostAt = new Date();
  const [text, tone] = stuck ? ['Not ready', 'bad']
    : live ? ['Live', 'good']
    : links.all === 'unauthorised' ? ['Token required', 'work']
    : lost ? ['Connection lost', 'bad'] : ['Connecting', 'neutral'];
  node.dataset.tone = tone;
  node.toggleAttribute('data-live', live && !stuck);
  if (by('connection-text').textContent !== text) by('connection-text').textContent = text;
  document.body.toggleAttribute('data-lost', lost && !live);
  if (links.all === 'unauthorised') return;
  const banner = by('banner');
  let message = '';
  if (lost && !live && lostAt) {
    message = `The connection to the daemon was lost at ${moment(lostAt).second} ${moment(lostAt).zone}. This page may be out of date. Reconnecting…`;
  } else if (ready && !ready.ok) {
    message = `The daemon is up, but not ready: ${ready.detail}`;
  } else if (ready && ready.detail) {
    message = ready.detail;
  }
  banner.hidden = message === '';
  banner.toggleAttribute('data-routine', message.startsWith('Resynchronising'));  // it ends by itself
  if (banner.textContent !== message) banner.textContent = message;
}
