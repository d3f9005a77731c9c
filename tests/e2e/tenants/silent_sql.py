"""SQL that runs in every tenant without an error, but may leave or skip it. The CLI and the Django package must judge it alike."""


def _function(clause: str, body: str = "INSERT INTO users (id) VALUES (9)") -> str:
    return f"CREATE FUNCTION note() RETURNS void LANGUAGE plpgsql {clause} AS $f$ BEGIN {body}; END $f$"


def _unless(search: str) -> str:
    return f"IF NOT EXISTS (SELECT 1 FROM {search}) THEN CREATE TABLE tags (); END IF;"


def _block(*parts: str, declare: str = "") -> str:
    return f"DO $$ {declare and f'DECLARE {declare};'} BEGIN {' '.join(parts)} END $$"


_TAGS = "pg_tables WHERE tablename = 'tags'"

FIXED_PATHS = [
    _function("SECURITY DEFINER SET search_path = public"),
    _function("set \"search_path\" to 'pg_catalog', 'public', 'pg_temp'"),
    _function('SET search_path = "$user", public'),
    _function("", "SET LOCAL search_path TO public; DELETE FROM users"),
    _function("", "PERFORM set_config('search_path', 'public', true); DELETE FROM users"),
    "CREATE OR REPLACE PROCEDURE tidy() AS 'DELETE FROM users' LANGUAGE sql SET search_path = public",
    _function("") + "; ALTER FUNCTION note() SET search_path = public",
    _block(_function("SET search_path = public") + ";"),
    _block(f"EXECUTE $e$ {_function('SET search_path = public')} $e$;"),
]
SEARCHES = [
    _block(_unless(_TAGS)),
    _block(_unless("information_schema.tables WHERE table_name = 'tags' AND table_schema = 'public'")),
    _block(_unless("pg_catalog.pg_constraint WHERE conname = 'tags' /* not current_schema() */")),
    _block(_unless("pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE relname = 'tags' AND n.nspname = 'public'")),
    _block("IF to_regclass('notes') IS NULL THEN CREATE TABLE notes (); END IF;", _unless(_TAGS)),
    _block("SELECT count(*) INTO n FROM pg_type WHERE typname = 'tags'; IF n = 0 THEN CREATE TABLE tags (); END IF;", declare="n int"),
    _function("", _unless(_TAGS).rstrip(";")),
]
HARMLESS = [
    _function("SET search_path FROM CURRENT"),
    _function("SET search_path = ''", "PERFORM pg_catalog.now()"),
    _function("SET search_path = pg_catalog, pg_temp", "PERFORM now()"),
    _function("/* SET search_path = public */", "-- SET search_path = public\nPERFORM 1"),
    _function("") + "; ALTER FUNCTION note() SET search_path TO DEFAULT",
    _block("EXECUTE format('ALTER FUNCTION note() SET search_path = %I, public', current_schema());"),
    "COMMENT ON TABLE users IS 'CREATE FUNCTION f() SET search_path = public'",
    _block(_unless(f"{_TAGS} AND schemaname = current_schema()")),
    _block(_unless(f"{_TAGS} AND schemaname = ANY (current_schemas(false))")),
    _block(_unless(f"{_TAGS} AND schemaname = 'auth'")),
    _block(_unless("pg_constraint WHERE conname = 'tags' AND conrelid = 'users'::regclass")),
    _block(_unless("pg_class WHERE relname = 'tags' AND pg_table_is_visible(oid)")),
    _block(_unless(f"{_TAGS} AND schemaname = own"), declare="own text := current_schema()"),
    _block(_unless("pg_constraint WHERE conrelid = users_id"), declare="users_id oid := 'users'::regclass"),
    _block(
        "FOR t IN SELECT oid FROM pg_class WHERE oid = to_regclass('users') LOOP",
        _unless("pg_trigger WHERE tgrelid = t.oid"),
        "END LOOP;",
        declare="t record",
    ),
    _block(_unless("information_schema.schemata WHERE schema_name = 'audit'")),
    _block(_unless("pg_roles WHERE rolname = 'reports'")),
    _function("", "PERFORM FROM pg_tables"),
]
