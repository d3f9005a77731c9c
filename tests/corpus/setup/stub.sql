-- For the other files: pg_temp.stub_extension makes CREATE EXTENSION IF NOT EXISTS succeed for an extension that Debian lacks.
-- It installs a small extension of contrib, which no project uses, under that name.
CREATE FUNCTION pg_temp.stub_extension(name text, version text DEFAULT '1.0') RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE format('CREATE SCHEMA %I', 'stub_' || name);
  EXECUTE format('CREATE EXTENSION tcn SCHEMA %I', 'stub_' || name);
  UPDATE pg_extension SET extname = name, extversion = version WHERE extname = 'tcn';
END $$;
