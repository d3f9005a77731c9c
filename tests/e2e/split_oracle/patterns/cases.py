"""Generates a base and a branch."""

import random
from dataclasses import dataclass

BASE = """
CREATE TABLE kinds (id int PRIMARY KEY);
CREATE TABLE users (id int PRIMARY KEY, tenant int NOT NULL DEFAULT 1, code text NOT NULL, fax {type}, pager {type}, UNIQUE (tenant, id));
CREATE UNIQUE INDEX users_code ON users (code);
CREATE TABLE jobs (id int PRIMARY KEY, name text NOT NULL CONSTRAINT jobs_name UNIQUE, tag text, note text, edits int DEFAULT 0);
CREATE TABLE labels (id int PRIMARY KEY, name text CONSTRAINT labels_name UNIQUE);
CREATE INDEX jobs_note ON jobs (note);
CREATE UNIQUE INDEX jobs_tag ON jobs (tag) WHERE tag IS NOT NULL;
CREATE FUNCTION count_edit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.edits := OLD.edits + 1; RETURN NEW; END';
CREATE TRIGGER count_edit BEFORE UPDATE ON jobs FOR EACH ROW EXECUTE FUNCTION count_edit();
"""
# Old code runs it at every commit, so each key must always be there. Like Edit.new_code, it has a fresh number for {n}.
UPSERTS = """INSERT INTO jobs (id, name) VALUES ({n}, 'same') ON CONFLICT (name) DO UPDATE SET tag = 'same';
INSERT INTO jobs (id, name, tag) VALUES (-{n}, 'job {n}', 'other') ON CONFLICT (tag) WHERE tag IS NOT NULL DO NOTHING"""


@dataclass(frozen=True)
class Edit:
    sql: str
    new_code: str = "SELECT true"  # its last statement must return true
    earlier: str = ""  # in an earlier file of the branch


EDITS = {
    "plain index": Edit("DROP INDEX jobs_note; CREATE INDEX jobs_note ON jobs (note, id);"),
    "index to constraint": Edit("DROP INDEX users_code; ALTER TABLE users ADD CONSTRAINT users_code UNIQUE (code);"),
    "constraint to index": Edit("ALTER TABLE jobs DROP CONSTRAINT jobs_name; CREATE UNIQUE INDEX jobs_name ON jobs (name) INCLUDE (id);"),
    "index of a dropped key": Edit(
        "ALTER TABLE labels DROP CONSTRAINT labels_name; DROP INDEX IF EXISTS labels_name; CREATE UNIQUE INDEX labels_name ON labels (name);",
        "INSERT INTO labels VALUES ({n}, 'a') ON CONFLICT (name) DO UPDATE SET name = 'a' RETURNING true",
    ),
    "equivalent key": Edit(
        "DROP INDEX jobs_tag; CREATE UNIQUE INDEX jobs_tag ON jobs (tag);",
        "INSERT INTO jobs (id, name, tag) VALUES ({n}, 'job {n}', 'new') ON CONFLICT (tag) DO UPDATE SET note = '' RETURNING true",
    ),
    "inline key": Edit(
        "ALTER TABLE kinds ADD COLUMN IF NOT EXISTS slug text UNIQUE;",
        "INSERT INTO kinds (id, slug) VALUES ({n}, 'a') ON CONFLICT (slug) DO UPDATE SET slug = 'a' RETURNING true",
    ),
    "absent drops": Edit(
        "DROP TABLE IF EXISTS drafts CASCADE; DROP TYPE IF EXISTS mood; CREATE TYPE mood AS ENUM ('calm'); CREATE TABLE drafts (mood mood);",
        "INSERT INTO drafts VALUES ('calm') RETURNING true",
    ),
    "guarded block": Edit(
        "DO $$ BEGIN IF NOT EXISTS (SELECT 1 FROM information_schema.columns WHERE table_name = 'kinds' AND column_name = 'size') THEN"
        " ALTER TABLE kinds ADD size int; CREATE INDEX kinds_size ON kinds (size); END IF; END $$;",
        "INSERT INTO kinds (id, size) VALUES ({n}, 1) RETURNING true",
    ),
    "table of the branch": Edit(
        "ALTER TABLE memo RENAME TO memos; ALTER TABLE memos ADD body text NOT NULL, ADD FOREIGN KEY (kind) REFERENCES kinds ON DELETE CASCADE;",
        "INSERT INTO kinds VALUES ({n}); INSERT INTO memos VALUES ({n}, ''); DELETE FROM kinds WHERE id = {n}; SELECT count(*) = 0 FROM memos",
        earlier="CREATE TABLE memo (kind int);",
    ),
    "column of the branch": Edit(
        "CREATE UNIQUE INDEX kinds_label ON kinds (label);",
        "INSERT INTO kinds (id, label) VALUES ({n}, 'a') ON CONFLICT (label) DO UPDATE SET label = 'a' RETURNING true",
        earlier="ALTER TABLE kinds ADD label text;",
    ),
}


@dataclass(frozen=True)
class Case:
    number: int
    seed: str
    edits: tuple[str, ...]
    type: str
    moved: dict[str, str]  # the columns of users that move to contacts, and their names there
    search_path: bool
    uses_migrate: bool  # instead of running the steps as another tool would
    move: str

    @property
    def preamble(self) -> str:
        return "SET search_path TO shop, public;\n" * self.search_path

    @property
    def base(self) -> str:
        return "CREATE SCHEMA shop;\n" + self.preamble + BASE.format(type=self.type)

    @property
    def branch(self) -> dict[str, str]:
        earlier = "\n".join(EDITS[name].earlier for name in self.edits).strip()
        change = "\n".join([*(EDITS[name].sql for name in self.edits), self.move])
        return {name: self.preamble + sql + "\n" for name, sql in (("0002_earlier", earlier), ("0003_change", change)) if sql}

    @property
    def answers(self) -> list[str]:
        """New code tolerates a user without a contact, which only a copy of every row leaves open."""
        lines = enumerate(self.branch["0003_change"].splitlines(), 1)
        return [f"--stage={number}=pre_deploy" for number, sql in lines if sql.startswith("INSERT INTO contacts") and "WHERE" not in sql]


def _move(rng: random.Random, moved: dict[str, str], of_type: str) -> str:
    key, parent_key = rng.choice([("user_id", "id"), ("tenant, user_id", "tenant, id")])
    on_update = rng.choice(["", "ON UPDATE CASCADE", "ON UPDATE RESTRICT"])
    columns = ", ".join(f"{name} {of_type}" for name in moved.values())
    create = f"CREATE TABLE contacts (id serial PRIMARY KEY, tenant int DEFAULT 1, user_id int NOT NULL, {columns}, label text);\n"
    keys = f"CREATE UNIQUE INDEX contacts_user ON contacts ({key});\n"
    keys += f"ALTER TABLE contacts ADD FOREIGN KEY ({key}) REFERENCES users ({parent_key}) ON DELETE CASCADE {on_update} DEFERRABLE;\n"
    where = rng.choice(["", " WHERE " + " OR ".join(f"{name} IS NOT NULL" for name in moved)])
    copy = f"INSERT INTO contacts ({key}, {', '.join(moved.values())}) SELECT {parent_key}, {', '.join(moved)} FROM users{where};\n"
    copy += f"ALTER TABLE users {', '.join(f'DROP {name}' for name in moved)};\n"
    return create + rng.choice([keys + copy, copy + keys])


def generate_case(seed: int, number: int) -> Case:
    rng = random.Random(f"{seed}/{number}")
    edits = dict.fromkeys([list(EDITS)[number % len(EDITS)], *rng.sample(list(EDITS), rng.randrange(3))])
    of_type = rng.choice(["text", "bigint", "json", "varchar(9)"])
    moved = rng.choice([{}, {"fax": "number"}, {"fax": "fax"}, {"fax": "found", "pager": '"Loop"'}])
    move = _move(rng, moved, of_type) if moved else ""
    return Case(number, f"{seed}/{number}/writes", tuple(edits), of_type, moved, rng.random() < 0.3, rng.random() < 0.5, move)
