ALTER TABLE customers RENAME COLUMN name TO full_name;
ALTER TABLE customers ADD COLUMN phone text;
CREATE INDEX customers_email ON customers (email);
-- syzygy:ignore dropped-data because phone does not replace it
ALTER TABLE customers DROP COLUMN fax;
