// ---- releases: who still runs what, and what the release gate waits for ----

const GATE_MODES = {WARN: 'The release gate only warns', OFF: 'The release gate is off'};

function runningText(running) {
  return [running.live ? plural(running.live, 'instance running', 'instances running') : '',
    running.silent ? h('b', null, `${running.silent} not reporting, may still be running`) : ''].filter(Boolean)
    .flatMap((part, i) => (i ? [', ', part] : [part]));
}

function releasesSection(target) {
  const running = target.running || [];
  const exempt = target.exempt || [];
  const mode = GATE_MODES[short(target.gateMode, 'GATE_MODE_')];
  if (!running.length && !exempt.length && !mode) return null;
  // What the round that waits for the gate does not tolerate.
  const gated = (target.rounds || []).map((round) => round.gate).find((gate) => gate && gate.shut);
  const holds = new Set(((gated && gated.holds) || []).map((one) => `${one.party}\n${one.release}`));
  const row = (one) => {
    const held = holds.has(`${one.party}\n${one.release}`);
    return h('tr', {'data-running': one.party, 'data-holds': held},
      h('th', {scope: 'row'}, one.party), h('td', null, one.release, held ? h('span', {class: 'quiet'}, ' blocks the gate') : null),
      h('td', null, runningText(one)),
      h('td', null, one.silent && held ? act('gone', 'Confirm stopped…', {party: one.party, target: target.name}) : null));
  };
  return h('section', {class: 'card', 'data-key': 'releases'}, h('h2', null, 'Running releases'),
    mode ? h('p', {class: 'note', 'data-tone': 'neutral'}, `${mode}${target.gateReason ? `: ${target.gateReason}` : ''}.`) : null,
    running.length ? h('div', {class: 'scroll'}, h('table', null,
      h('thead', null, h('tr', null, ['Party', 'Release', 'Instances', ''].map((t) => h('th', {scope: 'col'}, t)))),
      h('tbody', null, running.map(row)))) : null,
    exempt.map((e) => h('p', {class: 'excuse'}, h('b', null, e.party), ' is exempt from reporting until ', clock(e.until), `: ${e.reason || 'no reason given'}`)),
    gated ? h('p', {class: 'actions'}, act('open', 'Open gate…', {target: target.name})) : null);
}
