-- After supabase.sql: the roles, tables and functions of Supabase's authentication, storage, realtime and cron services.
SELECT pg_temp.stub_extension(name) FROM unnest(ARRAY['pg_cron', 'wrappers']) name;
DO $$
DECLARE
  name text;
BEGIN
  FOREACH name IN ARRAY '{postgres, authenticator, dashboard_user, supabase_admin, supabase_auth_admin, supabase_functions_admin}'::text[] LOOP
    IF to_regrole(name) IS NULL THEN EXECUTE format('CREATE ROLE %I', name); END IF;
  END LOOP;
  EXECUTE format('ALTER DATABASE %I SET search_path = public, extensions', current_database());
END $$;

ALTER TABLE auth.users ADD phone text, ADD email_change text, ADD raw_app_meta_data jsonb, ADD created_at timestamptz, ADD updated_at timestamptz,
  ADD last_sign_in_at timestamptz, ADD banned_until timestamptz, ADD deleted_at timestamptz;
CREATE TABLE auth.sessions (id uuid PRIMARY KEY, user_id uuid, created_at timestamptz, updated_at timestamptz, not_after timestamptz, user_agent text, ip inet);
CREATE TABLE auth.identities (id uuid PRIMARY KEY, user_id uuid, provider text, identity_data jsonb, last_sign_in_at timestamptz);
CREATE TABLE auth.audit_log_entries (id uuid PRIMARY KEY, payload json, created_at timestamptz, ip_address varchar(64));
CREATE FUNCTION auth.email() RETURNS text LANGUAGE sql STABLE RETURN NULL::text;
CREATE FUNCTION auth.role() RETURNS text LANGUAGE sql STABLE RETURN NULL::text;
CREATE FUNCTION auth.jwt() RETURNS jsonb LANGUAGE sql STABLE RETURN NULL::jsonb;

CREATE SCHEMA storage;
CREATE TABLE storage.buckets (id text PRIMARY KEY, name text, public boolean, avif_autodetection boolean, file_size_limit bigint, allowed_mime_types text[]);
CREATE TABLE storage.objects (id uuid PRIMARY KEY, bucket_id text, name text, owner uuid, owner_id text, metadata jsonb, created_at timestamptz);
CREATE FUNCTION storage.foldername(name text) RETURNS text[] LANGUAGE sql IMMUTABLE RETURN string_to_array(name, '/');

CREATE SCHEMA realtime;
CREATE TABLE realtime.messages (topic text, extension text, private boolean);
CREATE FUNCTION realtime.topic() RETURNS text LANGUAGE sql STABLE RETURN NULL::text;

CREATE SCHEMA cron;
CREATE TABLE cron.job (jobid bigint, jobname text, schedule text, command text);
CREATE FUNCTION cron.schedule(text, text, text DEFAULT NULL) RETURNS bigint LANGUAGE sql RETURN 0;
CREATE FUNCTION cron.unschedule(text) RETURNS boolean LANGUAGE sql RETURN true;
