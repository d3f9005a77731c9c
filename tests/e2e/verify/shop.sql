CREATE TABLE customers (
  id serial PRIMARY KEY,
  name varchar(20) NOT NULL,
  email text NOT NULL,
  fax text,
  profile jsonb,
  joined timestamptz NOT NULL DEFAULT now()
);
CREATE UNIQUE INDEX customers_email ON customers (email);
CREATE TABLE orders (
  id serial PRIMARY KEY,
  customer_id integer NOT NULL REFERENCES customers,
  code integer,
  total numeric(10, 2) NOT NULL,
  state text NOT NULL DEFAULT 'new',
  placed timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX orders_customer ON orders (customer_id);
CREATE TABLE archive (LIKE orders);
CREATE TABLE coupons (id serial PRIMARY KEY, word text NOT NULL);
CREATE INDEX coupons_unused ON coupons (lower(word));
CREATE TABLE notes (id serial PRIMARY KEY, body text, unused text);
CREATE VIEW big_orders AS SELECT id, customer_id FROM orders WHERE total > 100;
CREATE FUNCTION discount(price numeric) RETURNS numeric LANGUAGE sql AS 'SELECT price * 0.9';
GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO app;
GRANT USAGE ON ALL SEQUENCES IN SCHEMA public TO app;
