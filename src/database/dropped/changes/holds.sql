-- Counts the rows in which the source of each move (moves.sql) cannot return, by the outcomes so far. Then it lists the rows that may hold the last
-- copies of those values (_held), unless the operator has passed --overwrite. A log does not say which row was computed from which, so one missing row
-- holds all rows of a move. A move within a row needs no hold: statements.sql judges it with that row.
begin
  -- In one table, a row that has both the source and the moved value is taken to have moved its own.
  -- --partial returns the source if only another column, such as updated_at, was written since. A journal does not record which one was.
  with skipped as materialized (
    select relation, before, after, outcome, is_torn, rewritten from {work}_outcomes join {work}_nets using (job, id) join {work}_forms using (form)
    where outcome = 'partial' or outcome not in {returned} and outcome <> 'left_to_trigger')
  update {work}_moves move set (missing, needs_partial) = (
    select count(*), bool_and(outcome = 'written_later' and source_number <> all (rewritten))
    from skipped net where net.relation = source_relation and case
      when source_number = '0' then after is null
      when outcome = 'partial' and source_number <> all (rewritten) then false
      when (before ->> source_number is not null and before -> source_number <> after -> source_number) is not true then false
      when is_in_row then is_torn and {overwrites}
      else net.relation <> move.relation or {overwrites} is not true end)
  where copy is null;

  -- If a newer log has erased the source of a move within a row, only the rows that both logs have are at risk.
  create unlogged table {work}_emptied as
  select move.relation, move.number, logged_number, copy, id
  from {work}_moves move join {work}_overlaps on log = copy and logged_number = any (erased)
    join {work}_nets net using (id) join {work}_forms forms using (form)
  where is_in_row and forms.relation = move.relation and {overwrites};
  update {work}_moves move set missing = (
    select count(distinct id) from {work}_emptied emptied
    where (emptied.relation, emptied.number, emptied.logged_number, emptied.copy) = (move.relation, move.number, move.logged_number, move.copy))
  where is_in_row and copy is not null;

  if current_setting('syzygy.request')::jsonb -> 'overwrites' = 'false' then
    insert into {work}_held
    select id from (select distinct relation, number from {work}_moves where is_shown and not is_in_row and missing > 0) move
      join {work}_forms using (relation) join {work}_nets net using (form) where {overwrites}
    union select id from {work}_emptied
    on conflict do nothing;
  end if;
  drop table {work}_emptied;
end
