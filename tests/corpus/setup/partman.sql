-- pg_partman 5: a managed table gets only its default partition.
SELECT pg_temp.stub_extension('pg_partman', '5.0');
CREATE SCHEMA partman;
CREATE FUNCTION partman.create_parent(parent text, key text, width text, p_start_partition text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE format('CREATE TABLE %1$s_default PARTITION OF %1$s DEFAULT', parent);
END $$;
