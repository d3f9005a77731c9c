"""Ways in which a migration overwrites or deletes rows, for test_undo_oracle.py."""

from collections.abc import Sequence
from dataclasses import dataclass

from .case import POST


@dataclass(frozen=True)
class Route:
    setup: str  # follows USERS
    statements: Sequence[str]  # APPLICATION stands for the writers' role
    lasting: Sequence[int] = ()  # the statements that no restore undoes
    marker: str = POST
    writes: Sequence[str] = ()  # of the application, besides WRITES
    later: str = ""  # the next migration
    drops_source: bool = False  # it does, so the restore takes the advice to bring that back first
    moved: str = ""  # a query for the values that it moves away from users.bio, in rows that no writer deletes


USERS = """create table users (id int primary key, bio text, hits int not null default 0, rank int, closed date);
  insert into users select i, 'bio ' || i, 0, i from generate_series(1, 600) i;"""
# Each writer has its own values of {user} and {other}. {new} has not been used before. A TOKEN is text that only the application has.
WRITES = [
    *["update users set hits = hits + 1 where id = {user}"] * 7,
    "update users set bio = 'app {new}' where id = {user}",
    "insert into users (id, bio) values ({new}, 'app {new}')",
    "delete from users where id = {other}",
]
TOKEN = r"(?:app|bio|motto) \d+"
POSTS = """create table posts (id int generated always as identity primary key, user_id int references users on update cascade on delete %s, body text);
  insert into posts (user_id, body) select 1 + mod(i, 40), 'post ' || i from generate_series(1, 60) i;"""


def trigger(when: str, body: str, kind: str = "") -> str:
    return f"""create function f() returns trigger language plpgsql as $$ begin {body}; return coalesce(NEW, OLD); end $$;
               create {kind} trigger f {when} for each row execute function f();"""


PARTS = """create table ev (id int, y int, v text, primary key (id, y)) partition by list (y); create table ev1 partition of ev for values in (1);
  create table ev2 (v text, y int not null, id int not null); alter table ev attach partition ev2 for values in (2);
  insert into ev select i, 1 + mod(i, 2), 'v' || i from generate_series(1, 10) i;"""
BAG = "create table bag (a int, b text); insert into bag values (1, 'x'), (1, 'x'), (1, 'y'), (2, null), (3, 'z');"
TYPES = r"""create type mood as enum ('a', 'b'); create type pair as (x int, y int);
  create table odd (id int primary key, j json, b jsonb, a int[], f float8, d date, i interval, m mood, p pair, y bytea, n numeric, g point,
    "Old x" char(4), z timestamptz, big text, twice int generated always as (id * 2) stored);
  insert into odd select i, '{"b":1,  "a":2}', 'null', '[0:1]={1,2}', 0.1::float8 + 0.2, '2020-02-03', '-1 day -2 hours', 'a', '(,)', '\x00ff', 1.50, '(1,2)', 'a%',
    '2020-02-03 04:05+00', (select string_agg(md5(k::text), '') from generate_series(1, 400) k) from generate_series(1, 2) i;"""
SIDE = "create table side (id int primary key, n int); insert into side values (1, 60), (2, 7);"
RANKS = """create table ranks (id int primary key, place int unique %s);
  insert into ranks select i, i from generate_series(1, 200) i order by md5(i::text);"""
ODD_NAMES = """create schema "a %s b"; create table "a %s b"."x'{work}$$" (net int primary key, "%I $1" text unique, written int, id int, live int);
  insert into "a %s b"."x'{work}$$" values (1, '%s', 1, 1, 1), (2, '$$', 2, 2, 2);"""
PROFILES = """create table profiles (user_id int primary key references users on delete cascade, motto text);
  insert into profiles select id, 'motto ' || id from users;"""
COUNTED = """create table notes (id int primary key, user_id int references users on delete cascade);
  insert into notes select i, 1 + mod(i - 1, 40) from generate_series(1, 120) i; alter table users add notes int default 0;
  update users set notes = 3 where id <= 40;"""
RAW = "alter table users add raw text;"
DROP_BIO = "alter table users drop bio"
IN_RAW = "select raw from users where id <= 40"
IN_MOTTO = "select motto from profiles where user_id <= 40"
WIPE = "update users set bio = null"
LOCK = "lock users; "  # UPDATE and then ALTER can deadlock with a writer, whatever keeps the rows
ROUTES = {
    "wrong WHERE": Route("", ["update users set bio = 'x' where id = id"]),
    "NOT IS NULL": Route("", [WIPE + " where not bio is null"]),
    "NULL had a meaning": Route("", ["update users set closed = '2020-01-01'"]),
    "delete": Route("", ["delete from users where id > 10"]),
    "upsert": Route("", ["insert into users (id) select id from users where id < 500 on conflict (id) do update set bio = excluded.bio"]),
    "merge": Route(
        "",
        [
            "merge into users using generate_series(1, 30) i on id = i when matched and i < 9 then delete when matched then update set bio = null"
        ],
    ),
    "view": Route("create view v as select * from users;", ["update v set bio = null"]),
    "with": Route(
        "", ["with d as (delete from users where id < 9 returning id) update users set bio = null where id - 10 in (select id from d)"]
    ),
    "function": Route(f"create function g() returns void language sql as '{WIPE}';", ["select g()"]),
    "dynamic": Route("", ["do $$ begin execute format('delete from %I where id < 20', 'users'); end $$"]),
    "cascade": Route(POSTS % "cascade", ["delete from users where id < 20"]),
    "set null": Route(POSTS % "set null", ["delete from users where id < 20"]),
    "children first": Route(POSTS % "no action", ["delete from posts", "delete from users where id < 20"]),
    "merge duplicates": Route(
        POSTS % "no action", ["update posts set user_id = 1 where user_id < 9", "delete from users where id between 2 and 8"]
    ),
    "cycle": Route(
        "create table c (id int primary key, other int not null references c on delete cascade); insert into c values (1, 2), (2, 1), (3, 3);",
        ["delete from c where id = 1"],
    ),
    "counter trigger": Route(
        POSTS % "cascade"
        + SIDE
        + trigger("before insert or delete on posts", "update side set n = n + case TG_OP when 'INSERT' then 1 else -1 end where id = 1"),
        ["delete from posts where id < 9"],
    ),
    "deferred trigger": Route(
        SIDE + trigger("after delete on users initially deferred", "delete from side where OLD.id = 1", "constraint"),
        ["delete from users where id = 1"],
    ),
    "nested order": Route(
        SIDE + trigger("after update on side", "update side set n = 99 where id = 2 and NEW.id = 1 and NEW.n = 0"),
        ["update side set n = 0"],
    ),
    "partitions": Route(PARTS, ["update ev set v = null where id < 5", "delete from ev2 where id > 2"]),
    "partition move": Route(PARTS, ["update ev set y = 2, v = null where y = 1"]),
    "inheritance": Route(
        SIDE + "create table heir (extra text) inherits (side); insert into heir values (3, 3, $$e$$);", ["delete from side"]
    ),
    "no key": Route(BAG, ["update bag set b = 'q' where a < 3", "delete from bag where a = 3"]),
    "no key, duplicates": Route(BAG, ["delete from bag x using bag y where x.ctid > y.ctid and x.a = y.a"]),
    "changed key": Route(POSTS % "cascade", ["update users set id = id + 1000, bio = null where id < 20"]),
    "twice": Route("", ["update users set bio = 'a'", "update users set bio = 'b', rank = 0", "delete from users where id < 9"]),
    "delete and insert": Route(SIDE, ["delete from side", "insert into side values (1, 0)"]),
    "insert and delete": Route(SIDE, ["insert into side values (3, 0)", "delete from side"]),
    "savepoints": Route(
        "",
        [
            f"do $$ begin begin delete from users; raise 'no'; exception when raise_exception then null; end; begin {WIPE} where id < 9; exception when raise_exception then null; end; end $$"
        ],
    ),
    "locked only": Route("", ["select from users for update", WIPE + " where id < 9"]),
    "add column": Route("", ["alter table users add extra int", WIPE], [0]),
    "drop column": Route("", [LOCK + WIPE + " where id < 9", "alter table users drop closed", "delete from users where id > 30"], [1]),
    "names swapped": Route(
        "",
        [
            LOCK + "update users set rank = 0 where id < 9",
            "alter table users rename rank to was; alter table users add rank int",
            "update users set was = -1",
        ],
        [1],
    ),
    "rewrite": Route("", [LOCK + WIPE + " where id < 9", "alter table users alter rank type bigint", WIPE], [1]),
    "table renamed": Route(SIDE, ["alter table side rename to aside", "delete from aside"], [0]),
    "disable trigger": Route("", ["alter table users disable trigger user", WIPE, "alter table users enable trigger user"]),
    "set role": Route("", ["set local role APPLICATION", WIPE]),
    "row security": Route("alter table users enable row level security; create policy p on users using (id < 30 or id > 500);", [WIPE]),
    "types": Route(
        TYPES,
        [
            "set local DateStyle = 'SQL, DMY'; set local extra_float_digits = 0; set local IntervalStyle = sql_standard; set local TimeZone = 'Asia/Tokyo'",
            """update odd set j = '{"a":2,"b":1}', b = null, a = '{1,2}', f = 0.3, d = null, i = '1s', m = 'b', p = null, y = '', n = 1.5,
            g = '(0,0)', "Old x" = '', z = now(), big = '' where id = 1""",
            "delete from odd where id = 2",
        ],
    ),
    "backfill": Route("", ["update users set rank = -rank, bio = null where rank > 0"], marker="-- syzygy:backfill\n"),
    "linked list": Route(
        """create table list (id int primary key, next int references list);
            insert into list select i, nullif(i + 1, 301) from generate_series(1, 300) i order by md5(i::text);""",
        ["delete from list"],
    ),
    "cycle of two tables": Route(
        """create table a (id int primary key, b int not null); create table b (id int primary key, a int not null references a);
            insert into a select i, i from generate_series(1, 99) i; insert into b table a; alter table a add foreign key (b) references b initially deferred;""",
        ["delete from b", "delete from a"],
    ),
    "shifted unique values": Route(RANKS % "", ["update ranks set place = -place", "update ranks set place = 1 - place"]),
    "swapped unique values": Route(RANKS % "deferrable", ["update ranks set place = 201 - place"]),
    "shifted keys": Route(
        RANKS % "" + "create table fans (id int primary key, rank int references ranks on update cascade); insert into fans table ranks;",
        ["update ranks set id = -id", "update ranks set id = 1 - id"],
    ),
    "changed key, no cascade": Route(
        SIDE
        + "create table leaf (id int primary key, side int references side initially deferred); insert into leaf values (1, 1), (2, 1);",
        ["update side set id = id + 10", "update leaf set side = side + 10"],
    ),
    "changed key in a key": Route(
        SIDE
        + """create table leaf (side int references side on update cascade, n int, v text, primary key (side, n));
            create table loose (side int references side on update cascade); insert into leaf values (1, 1, 'v'); insert into loose values (1), (1);""",
        ["update side set id = id + 10", "update leaf set v = null"],
    ),
    "key of a deleted row": Route(SIDE, ["delete from side where id = 1", "update side set id = 1"]),
    "key dropped": Route(SIDE, ["update side set n = 0", "alter table side drop constraint side_pkey", "update side set n = 1"], [1]),
    "partitions refilled": Route(PARTS, ["delete from ev", "insert into ev select i, 1 + mod(i, 2) from generate_series(10, 1, -1) i"]),
    "column without its default": Route(
        SIDE,
        [
            "delete from side where id = 1",
            "alter table side add tags text[] not null default '{a,b}'; alter table side alter tags drop default",
        ],
        [1],
    ),
    "inserted row stays": Route(
        SIDE + trigger("after insert on side", "update side set n = 5 where id = NEW.id"),
        ["update side set n = 0", "insert into side values (3)"],
        [1],
    ),
    "keys of other types": Route(
        """create extension citext; create type kind as enum ('a'); create domain own_kind as kind;
            create table tags (name citext, n numeric, k kind, primary key (name, n, k)); insert into tags values ('Tag', 1.0, 'a');
            create table uses (id own_kind primary key, name citext, n int, k kind, foreign key (name, n, k) references tags on delete set null (name));
            insert into uses values ('a', 'TAG', 1, 'a');""",
        ["delete from tags"],
    ),
    "no key, column added": Route(
        BAG, ["update bag set b = 'q' where a = 1", "alter table bag add c int; update bag set c = a", "delete from bag where a = 9"], [1]
    ),
    "no key, key added": Route(
        BAG, ["update bag set b = 'q'", "alter table bag add id serial primary key; alter table bag drop id", "update bag set a = 0"]
    ),
    "trigger inserts": Route(
        PROFILES + trigger("after insert on users", "insert into profiles values (NEW.id)"),
        ["delete from users where id between 20 and 99"],
        writes=["update profiles set motto = 'app {new}' where user_id = {user}"],
    ),
    "trigger counts": Route(
        COUNTED
        + trigger(
            "after insert or delete on notes",
            "update users set notes = notes + case TG_OP when 'INSERT' then 1 else -1 end where id = coalesce(NEW.user_id, OLD.user_id)",
        ),
        [LOCK + "delete from notes where id <= 40", "delete from users where id between 30 and 39", WIPE + " where id < 9"],
        writes=["insert into notes select {new}, id from users where id = {user}", "delete from notes where id = {user} + 40"] * 3,
    ),
    "moved, source dropped": Route(RAW, ["update users set raw = bio || '!', bio = null"], later=DROP_BIO, drops_source=True, moved=IN_RAW),
    "copied, source dropped": Route(RAW, ["update users set raw = bio || '!'"], later=DROP_BIO, drops_source=True),
    "moved to another table": Route(
        PROFILES,
        [LOCK + "update profiles set motto = bio from users where id = user_id", WIPE + " where id < 300"],
        later=DROP_BIO,
        drops_source=True,
        moved=IN_MOTTO,
    ),
    "moved, source written": Route(RAW, ["update users set raw = bio || '!', bio = null"], moved=IN_RAW),
    "moved to another table, source written": Route(
        PROFILES, [LOCK + "update profiles set motto = bio from users where id = user_id", WIPE], moved=IN_MOTTO
    ),
    "moved unseen, source written": Route(
        PROFILES, [LOCK + "update profiles set motto = u::text from users u where id = user_id", WIPE], moved=IN_MOTTO
    ),
    "copied, source written": Route(RAW, ["update users set raw = bio || '!'"], moved=IN_RAW),
    "widened, other column dropped": Route(
        "update users set closed = '2020-01-01';",
        ["update users set rank = rank * 10, bio = upper(bio)", "delete from users where id > 30"],
        later="alter table users drop closed, alter id type bigint, alter rank type numeric(12, 2)",
    ),
    "odd names": Route(
        ODD_NAMES,
        [
            """update "a %s b"."x'{work}$$" set "%I $1" = null, written = 0, id = 0, live = 0""",
            """delete from "a %s b"."x'{work}$$" where net = 2""",
        ],
    ),
}
