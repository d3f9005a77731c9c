-- PostgreSQL 18 has its own, which takes precedence.
CREATE FUNCTION public.uuidv7() RETURNS uuid LANGUAGE sql RETURN gen_random_uuid();
