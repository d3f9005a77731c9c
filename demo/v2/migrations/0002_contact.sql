ALTER TABLE customers RENAME COLUMN name TO full_name;

ALTER TABLE customers ADD COLUMN domain text;
UPDATE customers SET domain = split_part(email, '@', 2);
ALTER TABLE customers ALTER COLUMN domain SET NOT NULL;

ALTER TABLE customers DROP COLUMN fax;
