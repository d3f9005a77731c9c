"""`dropped restore MIGRATION` beside the application's triggers."""

import signal

import psycopg

from .case import POST, REFUSED
from .undo import UndoTest

ALLOW = "--allow-triggers"
ACCOUNTS = """CREATE TABLE accounts (id int PRIMARY KEY); CREATE TABLE profiles (id int PRIMARY KEY %s, bio text); CREATE TABLE signups (id int);
CREATE FUNCTION add_profile() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO profiles VALUES (NEW.id); RETURN NULL; END $$;
CREATE FUNCTION sign_up() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO signups VALUES (NEW.id); RETURN NULL; END $$;
CREATE TRIGGER add_profile AFTER INSERT ON accounts FOR EACH ROW EXECUTE FUNCTION add_profile();
CREATE TRIGGER idle AFTER INSERT ON accounts FOR EACH ROW EXECUTE FUNCTION add_profile();
ALTER TABLE accounts ENABLE ALWAYS TRIGGER add_profile, DISABLE TRIGGER idle;
INSERT INTO accounts SELECT generate_series(1, 300); UPDATE profiles SET bio = 'real';
CREATE TRIGGER sign_up AFTER INSERT ON accounts FOR EACH ROW EXECUTE FUNCTION sign_up();"""
POSTS = """CREATE TABLE posts (id int PRIMARY KEY, title text DEFAULT 'real', n int DEFAULT 0);
CREATE TABLE comments (id int PRIMARY KEY, post int %s);
CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  UPDATE posts SET n = n + CASE TG_OP WHEN 'INSERT' THEN 1 ELSE -1 END WHERE id = coalesce(NEW.post, OLD.post); RETURN NULL; END $$;
CREATE TRIGGER f AFTER INSERT OR DELETE ON comments FOR EACH ROW EXECUTE FUNCTION f();
INSERT INTO posts SELECT generate_series(1, 4); INSERT INTO comments SELECT p * 10 + i, p FROM generate_series(1, 4) p, generate_series(1, 5) i;"""
STAMPED = """CREATE TABLE teams (id int PRIMARY KEY, name text, motto text, updated_at timestamptz);
CREATE TABLE seats (id int PRIMARY KEY, team int REFERENCES teams ON UPDATE CASCADE, updated_at timestamptz);
INSERT INTO teams SELECT i, 'real', 'real' FROM generate_series(1, 4) i; INSERT INTO seats VALUES (1, 1);
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.updated_at = clock_timestamp(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON teams FOR EACH ROW EXECUTE FUNCTION touch();
CREATE TRIGGER touch BEFORE UPDATE ON seats FOR EACH ROW EXECUTE FUNCTION touch();"""
TASKS = """CREATE TABLE tasks (id int PRIMARY KEY, state text, closed date, completed date);
INSERT INTO tasks SELECT i, 'old', date '2020-01-01' + i FROM generate_series(1, 3) i;
CREATE FUNCTION complete() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW.state = 'done' THEN NEW.completed := now(); END IF; RETURN NEW; END $$;
CREATE TRIGGER complete BEFORE UPDATE ON tasks FOR EACH ROW EXECUTE FUNCTION complete();"""
CASCADE = "REFERENCES %s ON DELETE CASCADE"


class Triggers(UndoTest):
    def assert_real_profiles(self):
        self.restore("0002", ALLOW, said=["restored 600 of 600", "being restored: add_profile on accounts."])
        self.assertEqual(self.sql("SELECT bio, count(*), (SELECT count(*) FROM signups) FROM profiles GROUP BY 1"), [("real", 300, 300)])
        states = self.sql("SELECT tgenabled FROM pg_trigger WHERE NOT tgisinternal ORDER BY tgname")
        self.assertEqual(states, [("A",), ("D",), ("O",)])

    def test_only_the_trigger_that_inserts_is_disabled(self):
        self.release(ACCOUNTS % (CASCADE % "accounts"), "DELETE FROM accounts;")
        with psycopg.connect(self.superuser) as writer:
            writer.execute("LOCK accounts IN ROW EXCLUSIVE MODE")
            self.restore("0002", ALLOW, "--lock-patience", "100ms", code=66)
        self.assertEqual(self.rows("accounts"), [])
        self.assert_real_profiles()

    def test_an_insert_that_a_restored_row_makes_fail(self):
        self.release(ACCOUNTS % "", "DELETE FROM accounts; DELETE FROM profiles;")
        self.assert_real_profiles()

    def test_a_counter_is_left_to_its_trigger_in_every_later_run(self):
        self.release(POSTS % "", "DELETE FROM comments WHERE id % 10 = 1; UPDATE posts SET title = 'x' WHERE id = 3;")
        self.sql("DELETE FROM comments WHERE id IN (12, 32); INSERT INTO comments VALUES (21, 4)")
        self.restore("0002", ALLOW, code=-signal.SIGKILL, SYZYGY_KILL_AT="restore.planned")
        self.admin(f"GRANT SET ON PARAMETER session_replication_role TO {self.owner}")
        self.take_advice(self.restore("0002", code=REFUSED), "syzygy dropped restore")
        self.sql("DELETE FROM comments WHERE id = 21")
        self.assertEqual(self.outcomes(ALLOW), {"comments restored": 1, "posts already_back": 2, "posts left_to_trigger": 1})
        self.assertEqual(self.outcomes(), {"posts left_to_trigger": 1})
        self.assertEqual(self.rows("posts"), [(1, "real", 4), (2, "real", 5), (3, "real", 4), (4, "real", 5)])

    def test_a_deleted_parent_keeps_its_count(self):
        self.release(POSTS % (CASCADE % "posts"), "DELETE FROM comments WHERE id IN (11, 21); DELETE FROM posts WHERE id IN (2, 3);")
        self.sql("ALTER TABLE comments ADD CONSTRAINT later CHECK (id <> 35)")
        self.restore("0002", ALLOW)
        self.sql("ALTER TABLE comments DROP CONSTRAINT later")
        self.assertEqual(self.outcomes(ALLOW), {"comments restored": 1})
        self.assertEqual(self.sql("SELECT n, count(*) FROM posts GROUP BY 1"), [(5, 4)])

    def test_a_trigger_that_the_restore_does_not_fire_has_its_update_restored(self):
        on_delete = "CREATE OR REPLACE TRIGGER f AFTER DELETE ON comments FOR EACH ROW EXECUTE FUNCTION f();"
        self.release(POSTS % "" + on_delete, "DELETE FROM comments WHERE id = 11;")
        self.assertEqual(self.outcomes(ALLOW), {"comments restored": 1, "posts restored": 1})

    def test_a_timestamp_needs_no_flag_and_is_no_rejection(self):
        self.release(STAMPED, "UPDATE teams SET id = 9 WHERE id = 1; UPDATE teams SET name = CASE id WHEN 2 THEN name END WHERE id < 9;")
        self.sql("UPDATE teams SET motto = 'later' WHERE id = 3")
        self.assertNotIn("--partial", self.restore("0002", code=REFUSED, said=["touch on public.seats; touch on public.teams"]).err)
        self.assertEqual(self.outcomes(ALLOW), {"teams altered": 4, "seats already_back": 1})
        self.assertEqual(self.sql("SELECT min(id), count(name), min(motto) FROM teams"), [(1, 4, "later")])

    def test_a_column_that_a_trigger_sets_only_sometimes_is_judged_like_any_other(self):
        self.release(TASKS, "UPDATE tasks SET completed = closed WHERE id > 0;")
        self.sql("UPDATE tasks SET completed = '2021-01-01' WHERE id = 1")
        self.assertEqual(self.outcomes(ALLOW, "--dry-run"), {"tasks restored": 2, "tasks written_later": 1})
        self.migrate(POST + "ALTER TABLE tasks DROP closed;")
        self.assertEqual(self.outcomes(ALLOW, code=REFUSED), {"tasks source_dropped": 2, "tasks written_later": 1})

    def test_the_refusal_has_every_flag(self):
        self.release(STAMPED, "UPDATE teams SET name = NULL, motto = NULL WHERE id > 0;")
        self.sql("UPDATE teams SET motto = 'later' WHERE id = 3")
        self.take_advice(self.restore("0002", code=REFUSED), "syzygy dropped restore")
        self.assertEqual(self.sql("SELECT count(name), min(motto) FROM teams"), [(4, "later")])
