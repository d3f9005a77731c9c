// ---- plans: rounds that gather around different plans, side by side, the majority first ----

const SAME_BEFORE = 2;    // steps shown before the first difference
const AFTER = 6;          // and from it on
const PLANS_SHOWN = 4;

const alike = (a, b) => a && b && a.id === b.id && a.content === b.content && a.direction === b.direction && a.stage === b.stage && a.atomic === b.atomic;

function plansSection(target) {
  const main = leading(target);
  if (!main || state(main.state).key !== 'GATHERING') return null;
  // A region that has voted for a newer release leaves a round behind, which is routine.
  const voters = new Set((target.regions || []).filter((region) => Date.parse(region.voteUntil) > now()).map((region) => region.party));
  const sides = (target.rounds || []).filter((r) => {
    const {key} = state(r.state);
    if (key === 'GATHERING') return (r.present || 0) > 0 && (r.diverged || []).length > 0;
    if ((r.members || []).every((m) => voters.has(m.party))) return false;
    return key === 'EXPIRED' && r.planHash !== main.planHash && Date.parse(r.endedAt) >= Date.parse(main.openedAt);  // came, and left again
  });
  if (sides.length && !sides.includes(main)) sides.push(main);
  sides.sort((a, b) => (b.present || 0) - (a.present || 0) || Date.parse(a.openedAt) - Date.parse(b.openedAt));
  if (sides.length < 2) return null;
  const shown = sides.slice(0, PLANS_SHOWN);
  const plans = shown.map((r) => (r.plan && r.plan.steps) || []);
  const longest = Math.max(...plans.map((steps) => steps.length));
  const differs = (i) => plans.some((steps) => !alike(steps[i], plans[0][i]));
  let at = 0;
  while (at < longest && !differs(at)) ++at;
  const from = Math.max(0, at - SAME_BEFORE);
  const to = Math.min(longest, at + AFTER);
  const releases = (r) => [...new Set((r.members || []).filter((m) => those(r).includes(m.party) && m.release).map((m) => m.release))];
  const those = (r) => (state(r.state).key === 'GATHERING' ? counted(r) : [...new Set((r.members || []).map((m) => m.party))]);
  const whole = (text) => h('tr', {class: 'more'}, h('td', {colspan: shown.length}, text));
  const lines = [];
  if (from > 0) lines.push(whole(`${plural(from, 'earlier migration', 'earlier migrations')}, identical in all plans`));
  for (let i = from; i < to; ++i) {
    const first = i === at;
    lines.push(h('tr', {'data-difference': first && 'first'}, plans.map((steps, side) => {
      const step = steps[i];
      const against = plans[0][i];
      const same = first && side > 0 && step && against && step.id === against.id;
      const why = !same ? '' : step.content !== against.content ? 'content differs' : 'stage or direction differs';
      return h('td', {class: 'mono'}, step ? stepName(step) : h('span', {class: 'quiet'}, 'none'),
        first && step && step.content ? h('small', null, `checksum ${step.content.slice(0, 8)}${why ? `: ${why}` : ''}`) : null);
    })));
  }
  if (to < longest) lines.push(whole(`${longest - to} more`));
  const stages = new Set(shown.map((r) => r.plan && r.plan.stage));
  return h('section', {class: 'card plans', 'data-key': 'plans'},
    h('h2', null, `${sides.length} different plans`),
    h('p', {class: 'quiet'}, at < longest ? `The first difference is at migration ${at + 1}.`
      : stages.size > 1 ? 'The migrations are identical, but the stages differ.'
      : 'The migrations are identical, but the required regions or the options differ.'),
    h('div', {class: 'scroll', tabindex: '0', role: 'region', 'aria-label': 'The plans side by side'}, h('table', null,
      h('thead', null, h('tr', null, shown.map((r) => h('th', {scope: 'col'},
        h('b', null, those(r).join(', ')),
        h('span', {class: 'quiet'}, [state(r.state).key === 'GATHERING' ? plural(r.present || 0, 'region', 'regions') : 'left',
          releases(r).map(abbreviated).join(', ')].filter(Boolean).join(' · ')))))),
      h('tbody', null, lines))),
    sides.length > shown.length ? h('p', {class: 'quiet'}, `${sides.length - shown.length} more plans are not shown.`) : null);
}

const counted = (round) => [...new Set((round.members || []).filter((m) => m.standing === 'STANDING_COUNTED').map((m) => m.party))];
