// ---- releases: what is pending and can be rolled back, a row per region, and the operators' settings of the release gate ----

const GATE_MODES = {WARN: 'The release gate only warns', OFF: 'The release gate is off'};

const PENDING_SHOWN = 5;  // so that the rollback stays on the first screen
const APPLIED_SHOWN = 3;
const HOSTS_SHOWN = 5;    // of one release in one region
const BAR_CELLS = 20;     // the page may not set styles, so a bar is a row of equal cells

// The whole name is in the tooltip.
const releaseName = (release, tag = 'span') => h(tag, {title: abbreviated(release) === release ? null : release}, abbreviated(release));

// "v42 in eu, us", for each release that regions run or, while they are idle, last deployed.
function deployments(regions, pendingRelease) {
  const places = new Map();
  for (const region of regions) {
    const releases = region.running ? region.running.map((group) => group.release) : [region.idleRelease || (region.hasReported ? '' : region.runs)];
    for (const release of releases.filter(Boolean)) places.set(release, [...(places.get(release) || []), region.party + (region.idleRelease ? ' (idle)' : '')]);
  }
  return [...places].map(([release, names]) => h('li', null, releaseName(release, 'b'), ` in ${names.join(', ')}`,
    release === pendingRelease ? h('span', {class: 'quiet', 'data-pending-release': true}, ' · has the pending migrations') : null));
}

const toneOf = (group) => (group.incompatible ? 'bad' : group.lacksPending ? 'work' : 'wait');
const sizeOf = (group) => (group.live || 0) + (group.silent || 0);

// A region's instances by release, those that are behind last. A single canary still gets a cell.
function instanceBar(running) {
  const total = running.reduce((sum, group) => sum + sizeOf(group), 0);
  const groups = [...running].sort((a, b) => Boolean(a.lacksPending) - Boolean(b.lacksPending));
  const label = groups.map((group) => `${sizeOf(group)} of ${abbreviated(group.release)}`).join(', ');
  return h('div', {class: 'instance-bar', role: 'img', 'aria-label': `Instances: ${label}`, title: label}, groups.map((group) =>
    Array.from({length: Math.max(1, Math.round(BAR_CELLS * sizeOf(group) / total))}, (_, i) => h('i', {'data-tone': toneOf(group), 'data-first': i === 0}))));
}

// Newest first. The daemon knows only their IDs.
function appliedList(ids, standingAll) {
  const newest = h('span', {class: 'mono'}, ids.slice(0, APPLIED_SHOWN).join(', '));
  if (ids.length <= APPLIED_SHOWN) return newest;
  return h('details', {'data-key': 'applied'},
    h('summary', null, newest, h('span', {class: 'quiet'}, ` and ${standingAll ? '' : 'at least '}${ids.length - APPLIED_SHOWN} earlier`)),
    h('p', {class: 'mono'}, ids.slice(APPLIED_SHOWN).join(', ')));
}

// proto: ReleaseStatus
function releaseSection(target) {
  const {pending = [], pendingOmitted = 0, rollback, pendingRelease, unfinished = [], mayHaveDropped} = target.releaseStatus || {};
  const deployed = deployments(target.regions || [], pendingRelease);
  const applied = (target.standing || []).filter((id) => !isLaterStep(id) && !unfinished.some((one) => one.id === id)).reverse();
  if (!pending.length && !rollback && !deployed.length && !applied.length && !unfinished.length) return null;
  const more = Math.max(0, pending.length - PENDING_SHOWN) + pendingOmitted;
  const item = (one) => h('li', {'data-pending': one.id}, h('span', {class: 'mono'}, one.summary ? one.id : stepName(one)), ' ', one.summary,
    one.running ? [' ', pill('Running', 'work')] : null);
  return h('dl', {class: 'card release', 'data-key': 'release'},
    deployed.length ? [h('dt', null, 'Deployed'), h('dd', null, h('ul', null, deployed))] : null,
    unfinished.length ? [h('dt', null, 'Partial'), h('dd', null, h('ul', null, unfinished.map((one) =>
      h('li', {'data-unfinished': one.id}, h('span', {class: 'mono'}, one.id), `: ${one.stepsDone} of ${one.stepCount} steps are applied`))))] : null,
    h('dt', null, 'Pending'),
    h('dd', null, pending.length ? h('ul', null, pending.slice(0, PENDING_SHOWN).map(item), more ? h('li', {class: 'quiet'}, `and ${more} more`) : null) : 'Nothing'),
    rollback ? [h('dt', null, 'Rollback'), h('dd', {'data-rollback': true}, rollback)] : null,
    mayHaveDropped ? [h('dt', null, 'Dropped'),
      h('dd', {'data-dropped': true}, 'If data was dropped, ', h('span', {class: 'mono'}, 'syzygy dropped'), ' lists the copies that were kept.')] : null,
    applied.length ? [h('dt', null, 'Applied'), h('dd', {'data-applied': true}, appliedList(applied, target.standingAll))] : null);
}

function runningText(running) {
  return [running.live ? plural(running.live, 'instance running', 'instances running') : '',
    running.silent ? h('b', null, `${running.silent} not reporting, may still be running`) : ''].filter(Boolean)
    .flatMap((part, i) => (i ? [', ', part] : [part]));
}

// The silent ones first, because an operator must look for those.
function hostList(group) {
  const found = known.instances.filter((one) => groupKey(one) === groupKey(group)).sort((a, b) => Boolean(b.silent) - Boolean(a.silent));
  if (!found.length) return null;
  const more = (group.live || 0) + (group.silent || 0) - Math.min(found.length, HOSTS_SHOWN);
  return h('ul', {class: 'hosts'},
    found.slice(0, HOSTS_SHOWN).map((one) => h('li', null, h('span', {class: 'mono'}, one.host || one.instance),
      one.silent ? [', last seen at ', clock(one.seen)] : [', since ', clock(one.since)])),
    more > 0 ? h('li', null, `and ${more} more`) : null);
}

function voteText(region) {
  if (!region.votedAt) return h('span', {class: 'quiet'}, 'none');
  const vote = region.voteRelease ? ['for ', releaseName(region.voteRelease)] : 'voted';
  if (region.suspendedBy) return [vote, h('small', {class: 'rolled-back'}, 'suspended by ', releaseName(region.suspendedBy))];
  if (!expires(region.voteUntil)) return vote;
  return Date.parse(region.voteUntil) > now() ? [vote, h('small', {class: 'quiet'}, 'valid until ', clock(region.voteUntil))]
    : h('span', {class: 'quiet'}, vote, h('small', null, 'ended at ', clock(region.voteUntil)));
}

// `blocking` are the instances that close the gate of a waiting round.
function regionRow(region, blocking, target) {
  const running = region.running || [];
  const blocks = (group) => blocking.some((held) => groupKey(held) === groupKey(group));
  const instances = running.map((group) => h('li', {'data-release': group.release, 'data-holds': blocks(group), 'data-incompatible': Boolean(group.incompatible)},
    h('i', {class: 'swatch', 'data-tone': toneOf(group)}), releaseName(group.release), ': ', runningText(group),
    group.incompatible ? [' ', pill('Incompatible', 'bad'), h('small', {class: 'quiet'}, group.incompatible.text)] : null,
    blocks(group) || group.incompatible ? hostList(group) : null));
  return h('tr', {'data-key': region.party, 'data-region': region.party},
    h('th', {scope: 'row'}, region.party, region.excused ? h('small', null, 'excused') : null),
    h('td', {'data-column': 'release'}, releaseName(region.idleRelease || region.runs || region.release || '–'),
      region.rolledBackFrom ? h('small', {class: 'rolled-back'}, 'rolled back from ', releaseName(region.rolledBackFrom), ' at ', clock(region.rolledBackAt)) : null),
    h('td', {'data-column': 'vote', 'data-empty': !region.votedAt}, voteText(region)),
    h('td', {'data-column': 'instances'}, instances.length ? [instanceBar(running), h('ul', null, instances)] : h('p', {class: 'quiet'}, region.idleRelease ? 'none (idle)' : 'none'),
      region.rejected ? pill('Reports rejected', 'bad') : null),
    h('td', {'data-column': 'blocks', 'data-empty': !region.blocksStep}, region.blocksStep ? [h('span', {class: 'mono'}, region.blocksStep), h('small', null, region.blocks)] : '–',
      running.some((group) => group.silent) ? act('gone', 'Confirm stopped…', {party: region.party, target: target.name}) : null));
}

// No schedule votes for an idle region or one that needs --deployed, so its pipeline must, once it has deployed a release with the pending migrations.
function voteCommands(target) {
  const {pendingRelease} = target.releaseStatus || {};
  const word = (text) => (/^[\w.:@/+-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);
  const isSettled = (region) => region.needsDeployed && (region.running || []).every((group) => !group.lacksPending);
  const lacksVote = (region) => region.blocksStep && (region.idleRelease || isSettled(region));
  const next = (target.regions || []).filter((region) => lacksVote(region) && !region.rejected && pendingRelease && !target.paused).map((region) => ({
    does: `Once ${region.party} has deployed ${abbreviated(pendingRelease)}, vote from that release's checkout`,
    command: `syzygy migrate --post-deploy --deployed --target ${word(target.name)} --region ${word(region.party)} --release ${word(pendingRelease)}`}));
  return nextCommands({next});
}

function gateSettings(target) {
  const setting = (name, tone, text, detail) => h('p', {class: 'note', 'data-tone': tone, 'data-setting': name}, text, detail ? h('small', null, detail) : null);
  const origin = (waiver) => [`Set by ${waiver.actor} at `, clock(waiver.at), `: ${waiver.reason}`];
  const steps = (waiver) => (waiver.allSteps ? 'all migrations' : (waiver.steps || []).join(', '));
  const mode = GATE_MODES[short(target.gateMode, 'GATE_MODE_')];
  const {paused, gateOverride: override} = target;
  return [
    mode && setting('mode', 'neutral', `${mode}${target.gateReason ? `: ${target.gateReason}` : ''}.`),
    paused && setting('pause', 'work', 'Post-deploy migrations are paused.', origin(paused)),
    override && setting('override', 'work', [`The release gate is overridden for ${steps(override)} until `, clock(override.until),
      `. The override covers ${plural(override.instanceCount || 0, 'instance', 'instances')}`,
      override.parties ? ` and the missing reports of ${override.parties.join(', ')}. ` : '. ',
      act('endOverride', 'End override…', {target: target.name})], origin(override)),
    ...(target.compatible || []).map((waiver) => setting('compatible', 'neutral', `${waiver.release} is declared compatible with ${steps(waiver)}.`, origin(waiver))),
    target.expireAfter && setting('expiry', 'neutral', `Instances that stop reporting expire after ${span(milliseconds(target.expireAfter))}.`),
    ...(target.exempt || []).map((e) => setting('exempt', 'neutral', [`${e.party} is exempt from reporting until `, clock(e.until), '.'], e.reason)),
  ].filter(Boolean);
}

function regionsSection(target) {
  const regions = target.regions || [];
  const settings = gateSettings(target);
  if (!regions.length && !settings.length) return null;
  const blocking = blockingGroups(target);
  return h('section', {class: 'card regions', 'data-key': 'regions'},
    regions.length ? [h('h2', null, 'Regions'), h('div', {class: 'scroll', tabindex: '0', role: 'region', 'aria-label': 'Releases by region'}, h('table', null,
      h('thead', null, h('tr', null, ['Region', 'Release', 'Vote', 'Instances', 'Blocks'].map((t) => h('th', {scope: 'col'}, t)))),
      h('tbody', null, regions.map((region) => regionRow(region, blocking, target))))), voteCommands(target)] : null,
    settings.length ? [h('h2', null, 'Release gate'), settings] : null);
}
