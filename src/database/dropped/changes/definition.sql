-- An expression: what the generated SQL assumes of the table `relation`.
(select string_agg(row(relnamespace, relname, attnum, attname, atttypid, atttypmod)::text, '' order by attnum)
 from pg_class join pg_attribute on attrelid = pg_class.oid where pg_class.oid = relation and attnum > 0)
