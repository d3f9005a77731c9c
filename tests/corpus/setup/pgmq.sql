-- pgmq: a queue is a table.
SELECT pg_temp.stub_extension('pgmq');
CREATE SCHEMA pgmq;
CREATE FUNCTION pgmq.create(queue text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE format('CREATE TABLE IF NOT EXISTS pgmq.%I (message jsonb)', 'q_' || queue);
END $$;
CREATE FUNCTION pgmq.drop_queue(queue text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE format('DROP TABLE IF EXISTS pgmq.%I', 'q_' || queue);
END $$;
