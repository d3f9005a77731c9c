-- pgvector: a type that takes a dimension, and the index methods, here hash indexes.
SELECT pg_temp.stub_extension('vector');
CREATE TYPE public.vector;
CREATE FUNCTION stub_vector.input(cstring, oid, integer) RETURNS public.vector LANGUAGE internal IMMUTABLE STRICT AS 'varcharin';
CREATE FUNCTION stub_vector.output(public.vector) RETURNS cstring LANGUAGE internal IMMUTABLE STRICT AS 'varcharout';
CREATE TYPE public.vector (INPUT = stub_vector.input, OUTPUT = stub_vector.output, TYPMOD_IN = varchartypmodin, TYPMOD_OUT = varchartypmodout, LIKE = text);
CREATE CAST (real[] AS public.vector) WITH INOUT;
CREATE FUNCTION stub_vector.distance(public.vector, public.vector) RETURNS float8 LANGUAGE sql IMMUTABLE RETURN 0;
CREATE OPERATOR public.<=> (LEFTARG = public.vector, RIGHTARG = public.vector, FUNCTION = stub_vector.distance);
CREATE ACCESS METHOD hnsw TYPE INDEX HANDLER hashhandler;
CREATE ACCESS METHOD ivfflat TYPE INDEX HANDLER hashhandler;
CREATE OPERATOR CLASS public.vector_cosine_ops FOR TYPE public.vector USING hnsw AS FUNCTION 1 hashtext(text);
CREATE OPERATOR CLASS public.vector_cosine_ops FOR TYPE public.vector USING ivfflat AS FUNCTION 1 hashtext(text);
