-- The statements of ledger.sql and steps.sql that MySQL and MariaDB need in another form. The format is that of ledger.sql.

--- layout 1
-- Each statement commits, so all of them can be repeated, and `meta` comes last.
create table if not exists {schema}fence (
  application varchar(200) primary key,
  id varchar(200) not null,
  token bigint not null default 0,
  incarnation varchar(200) not null default '',
  round varchar(200) not null default '',
  fenced boolean not null default true,
  ended boolean not null default true,
  previous_token bigint not null default 0,
  previous_incarnation varchar(200) not null default '',
  previous_round varchar(200) not null default '',
  previous_fenced boolean not null default true,
  previous_ended boolean not null default true,
  adopted boolean not null default false,
  kept_table varchar(200) not null default '',
  target varchar(255) not null default '',
  created_at {at} not null) {options};

create table if not exists {schema}outcome (
  application varchar(200) not null,
  round varchar(200) not null,
  token bigint not null,
  outcome varchar(20) not null,
  written_at {at} not null,
  primary key (application, round)) {options};

create table if not exists {schema}history (
  seq {seq},
  application varchar(200) not null,
  step text not null,
  `key` varchar(512) not null,
  direction varchar(20) not null,
  stage varchar(20) not null,
  content text not null,
  who text not null,
  at {at} not null,
  took_ms bigint not null,
  round varchar(200) not null,
  token bigint not null,
  adopted boolean not null default false,
  reverted_by bigint,
  index by_step (application, `key`, seq)) {options};

create table if not exists {schema}begun (
  application varchar(200) not null,
  `key` varchar(512) not null,
  step text not null,
  direction varchar(20) not null,
  round varchar(200) not null,
  token bigint not null,
  incarnation text not null,
  at {at} not null,
  failed varchar(1000) not null default '',
  primary key (application, `key`)) {options};

create table if not exists {schema}audit (
  seq {seq},
  application varchar(200) not null,
  what varchar(200) not null,
  step text not null,
  detail text not null,
  who text not null,
  reason text not null,
  token bigint not null,
  at {at} not null) {options};

create table if not exists {schema}meta (version bigint primary key) {options};

--- layout 2
-- Layout 1 already has its columns.

--- write version
insert into {schema}meta (version) values ($1) on duplicate key update version = version

--- restore version
insert into {schema}meta (version) values ($1) on duplicate key update version = version

--- write row
insert into {schema}fence (application, id, created_at) values ($1, $2, {now}) on duplicate key update id = id

--- history
insert into {schema}history (application, step, `key`, direction, stage, content, who, at, took_ms, round, token, adopted)
  values ($1, $2, $3, $4, $5, $6, $7, {now}, $8, $9, $10, $11)

--- last seq
select last_insert_id()

--- flush
select seq from {schema}history where application = $1 and seq = $2 and step = $3

--- write outcome
insert into {schema}outcome (application, round, token, outcome, written_at) values ($1, $2, $3, $4, {now})
  on duplicate key update token = token
