-- Gives every row the outcome that a restore would give it now, without a lock or a write. It cannot foresee what the server will reject.
declare
  task record;
begin
  for task in select job, judgement from {work}_jobs where judgement is not null loop
    execute format('insert /* syzygy */ into {work}_outcomes (job, id, outcome, overwritten, is_torn, rewritten) select %s, * from (%s) judged',
      task.job, task.judgement);
  end loop;
  analyze {work}_outcomes;

  -- The row that has the key will give it up first.
  update {work}_outcomes waiting set outcome = 'restored' where outcome = 'key_reused' and exists (
    select from {work}_needs need join {work}_outcomes holder on holder.id = needed
    where need.id = waiting.id and not is_parent and holder.outcome in {returned});

  with recursive orphans (id) as (
    select need.id from {work}_needs need join {work}_outcomes parent on parent.id = needed where is_parent and outcome not in {returned}
    union select child.id from orphans cross join lateral (select id from {work}_needs where needed = orphans.id and is_parent offset 0) child)
  update {work}_outcomes set outcome = 'parent_skipped' where id in (table orphans) and not is_earlier
    and (outcome in {due} or outcome = 'already_back' and job in (select job from {work}_jobs where key_follows_parent));

  {holds};
  update {work}_outcomes set outcome = 'source_missing' where id in (table {work}_held) and outcome in {due} and not is_earlier;
end
