-- The tables that Syzygy keeps in a target, and the statements that read and write them: of the syzygy command
-- (src/database/history/ledger.cpp, which has some more of its own) and of its Python client.
--
-- "--- NAME" begins a statement, which ends where the next one begins; a layout is several, each ended by ";" and a line's end. Every
-- parameter is text. {schema} stands before a table's name; {now} is an expression for a column of type {at}, {ms} such a column, `at`, in
-- milliseconds. Whoever locks the fence's row writes that behind its SELECT. $1 is the application where a statement has one.

-- What prepare() runs, in order, from the version that stands on. The columns of a released layout never change: that takes a new one.

--- layout 1
create table {schema}meta (version bigint primary key);  -- a publication rejects updates of a table without a key
insert into {schema}meta (version) values (0);

-- One row per application. `previous_*`: the claim before this one, for the comparison after an applier was lost.
create table {schema}fence (
  application text primary key,
  id text not null,
  token bigint not null default 0,
  incarnation text not null default '',
  round text not null default '',
  fenced boolean not null default true,
  ended boolean not null default true,
  previous_token bigint not null default 0,
  previous_incarnation text not null default '',
  previous_round text not null default '',
  previous_fenced boolean not null default true,
  previous_ended boolean not null default true,
  adopted boolean not null default false,
  kept_table text not null default '',
  coordination text not null default '',
  created_at {at} not null);

-- Never updated, never deleted.
create table {schema}outcome (
  application text not null,
  round text not null,
  token bigint not null,
  outcome text not null check (outcome in ('succeeded', 'failed')),
  written_at {at} not null,
  primary key (application, round));

-- What happened, in order: ups and downs. An up that a down took back names it in reverted_by; the ups that name none are what is applied, and
-- the index makes a second one of the same step impossible.
create table {schema}history (
  seq {seq},
  application text not null,
  step text not null,
  key text not null,
  direction text not null check (direction in ('up', 'down')),
  stage text not null,
  content text not null,
  who text not null,
  at {at} not null,
  took_ms bigint not null,
  round text not null,
  token bigint not null,
  adopted boolean not null default false,
  reverted_by bigint);
create unique index {index}history_once on {schema}history (application, key)
  where direction = 'up' and reverted_by is null;
create index {index}history_by_step on {schema}history (application, key, seq);

-- A step outside a transaction, from before its first statement until its history row is written. `failed`: how it is known to have ended
-- instead, in the database's words or an operator's. `incarnation`: who began it; on a second line how far it has come, for who goes on.
create table {schema}begun (
  application text not null,
  key text not null,
  step text not null,
  direction text not null,
  round text not null,
  token bigint not null,
  incarnation text not null,
  at {at} not null,
  failed text not null default '',
  primary key (application, key));

-- What was done by hand: break-glass, accept, adopt.
create table {schema}audit (
  seq {seq},
  application text not null,
  what text not null,
  step text not null,
  detail text not null,
  who text not null,
  reason text not null,
  token bigint not null,
  at {at} not null);

--- layout 2
-- Two names for one database are refused by this row: daemons that never heard of each other share it.
alter table {schema}fence add column target text not null default '';
alter table {schema}fence drop column coordination;  -- nothing ever wrote it

--- version
select version from {schema}meta

--- write version
update {schema}meta set version = $1

--- restore version
insert into {schema}meta (version) values ($1)

--- id
select id from {schema}fence where application = $1

--- begin anew
update {schema}fence set id = $2, target = '' where application = $1

--- forget tokens
update {schema}outcome set token = 0 where application = $1

--- audit
insert into {schema}audit (application, what, step, detail, who, reason, token, at) values ($1, $2, $3, $4, $5, $6, $7, {now})

--- write row
insert into {schema}fence (application, id, created_at) values ($1, $2, {now}) on conflict (application) do nothing

--- fence
select id, token, incarnation, round, fenced, ended, previous_token, previous_incarnation, previous_round, previous_fenced, previous_ended,
  adopted, kept_table, {target} from {schema}fence where application = $1

--- applied
select step, stage, content, who, {ms}, took_ms, round, token, adopted from {schema}history
  where application = $1 and direction = 'up' and reverted_by is null order by seq

--- recent
select step, direction, stage, content from {schema}history h where application = $1 and stage <> '' and not exists (
    select 1 from {schema}history later where later.application = h.application and later.key = h.key and later.seq > h.seq)
  order by seq desc limit 256

--- is applied
select 1 from {schema}history where application = $1 and key = $2 and direction = 'up' and reverted_by is null

--- begun
select step, direction, round, token, {ms}, failed, incarnation from {schema}begun where application = $1 order by at

--- begun step
select step, direction, round, token, {ms}, failed, incarnation from {schema}begun where application = $1 and key = $2

--- last outcome
select round, token, outcome from {schema}outcome where application = $1 order by token desc, written_at desc limit 1

--- outcome
select round, token, outcome from {schema}outcome where application = $1 and round = $2

--- claim
update {schema}fence set token = $2, incarnation = $3, round = $4, fenced = $5, ended = $6, previous_token = $7, previous_incarnation = $8,
  previous_round = $9, previous_fenced = $10, previous_ended = $11 where application = $1

--- end
update {schema}fence set ended = true where application = $1

--- name target
update {schema}fence set target = $2 where application = $1

--- begin step
insert into {schema}begun (application, key, step, direction, round, token, incarnation, at) values ($1, $2, $3, $4, $5, $6, $7, {now})

--- forget begun
delete from {schema}begun where application = $1 and key = $2

--- begun ended
update {schema}begun set failed = $3 where application = $1 and key = $2

--- begun reached
update {schema}begun set incarnation = $3 where application = $1 and key = $2

--- history
insert into {schema}history (application, step, key, direction, stage, content, who, at, took_ms, round, token, adopted)
  values ($1, $2, $3, $4, $5, $6, $7, {now}, $8, $9, $10, $11) returning seq

--- revert
update {schema}history set reverted_by = $3 where application = $1 and key = $2 and direction = 'up' and reverted_by is null

--- write outcome
insert into {schema}outcome (application, round, token, outcome, written_at) values ($1, $2, $3, $4, {now})
  on conflict (application, round) do nothing
