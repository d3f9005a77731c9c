-- What a Supabase database has before its first migration.
SELECT pg_temp.stub_extension(name) FROM unnest(ARRAY['pg_graphql', 'pg_net', 'pgjwt', 'supabase_vault']) name;
CREATE ROLE anon;
CREATE ROLE authenticated;
CREATE ROLE service_role;
CREATE SCHEMA extensions;
CREATE SCHEMA auth;
CREATE TABLE auth.users (id uuid PRIMARY KEY, email text, email_confirmed_at timestamptz, raw_user_meta_data jsonb);
CREATE FUNCTION auth.uid() RETURNS uuid LANGUAGE sql STABLE RETURN NULL::uuid;
CREATE PUBLICATION supabase_realtime;
