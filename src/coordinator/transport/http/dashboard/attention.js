// ---- attention: what comes first, and what a search finds ----

// In this order, in the list and in the header.
const ATTENTION = {
  NEEDS_SOMEBODY: {title: 'Action required', tone: 'bad', count: (n) => `${n} require${n === 1 ? 's' : ''} action`},
  WAITS: {title: 'Waiting', tone: 'wait', count: (n) => `${n} waiting`},
  WORKS: {title: 'Running', tone: 'work', count: (n) => `${n} running`},
  QUIET: {title: 'Idle', tone: 'neutral', count: (n) => `${n} idle`},
};

// Of a target, or of its summary: why it is as it is (proto: Cause).
const causeOf = (of) => of.cause || {text: of.text || ''};

function attentionOf(summary) {
  const said = short(causeOf(summary).attention, 'ATTENTION_');
  if (ATTENTION[said]) return said;
  const {key} = state(summary.state);
  if (key === 'FAILED' || key === 'INDETERMINATE') return 'NEEDS_SOMEBODY';
  if (key === 'GATHERING') return 'WAITS';
  return ['ELECTED', 'APPLYING', 'RECOVERING'].includes(key) ? 'WORKS' : 'QUIET';
}

// Archived targets are hidden by default, unless they need attention.
const listedTargets = () => [...known.targets.values()].filter((summary) => !summary.archived || known.archived || attentionOf(summary) !== 'QUIET');

// Everything of a summary that somebody may search for: kept, since 500 of them are asked with each key that is pressed.
const haystacks = new WeakMap();

function haystack(summary) {
  let text = haystacks.get(summary);
  if (text === undefined) {
    const cause = causeOf(summary);
    text = [summary.name, badge(summary).text, ATTENTION[attentionOf(summary)].title, summary.paused ? 'paused' : '', summary.text, cause.text, cause.step,
      ...(cause.here || []), ...(cause.missing || []), ...(cause.counts || [])].join('\n').toLowerCase();
    haystacks.set(summary, text);
  }
  return text;
}

const SHORT_WORD = /^[a-z]{1,3}$/;

// All words, anywhere: "failed 0042", "waiting ap-south". Outside `name`, a short word such as the region "ap" must be whole.
function matches(text, wanted, name = '') {
  const has = (word) => (SHORT_WORD.test(word) ? name.toLowerCase().includes(word) || new RegExp(`(^|[^a-z])${word}([^a-z]|$)`).test(text) : text.includes(word));
  return wanted.toLowerCase().split(/\s+/).every(has);
}

// Attention -> summaries. Indeterminate targets come first, then the longest waits. Running and idle targets are sorted
// by name.
function grouped(wanted) {
  const groups = Object.fromEntries(Object.keys(ATTENTION).map((key) => [key, []]));
  for (const summary of listedTargets()) if (matches(haystack(summary), wanted, summary.name)) groups[attentionOf(summary)].push(summary);
  const since = (summary) => Date.parse(causeOf(summary).since || summary.changedAt || 0);
  const name = (a, b) => (a.name < b.name ? -1 : 1);
  const blocked = (summary) => Number(state(summary.state).key === 'INDETERMINATE');
  for (const key of ['NEEDS_SOMEBODY', 'WAITS']) groups[key].sort((a, b) => blocked(b) - blocked(a) || since(a) - since(b) || name(a, b));
  for (const key of ['WORKS', 'QUIET']) groups[key].sort(name);
  return groups;
}

// Where nobody has chosen: the first that needs somebody, waits or works; else the one that changed last.
function first() {
  const groups = grouped('');
  const urgent = [...groups.NEEDS_SOMEBODY, ...groups.WAITS, ...groups.WORKS][0];
  const newest = (a, b) => (Date.parse(b.changedAt || 0) > Date.parse(a.changedAt || 0) ? b : a);
  return urgent ? urgent.name : groups.QUIET.length ? groups.QUIET.reduce(newest).name : null;
}
