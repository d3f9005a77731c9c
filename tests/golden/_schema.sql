CREATE TYPE state AS ENUM ('new', 'packed', 'paid');
CREATE TABLE users (id serial PRIMARY KEY, name text NOT NULL, email text NOT NULL, fax text, city varchar(40), zip text, visits int, settings jsonb NOT NULL);
CREATE UNIQUE INDEX users_email ON users (email);
CREATE TABLE orders (id bigint PRIMARY KEY, user_id int REFERENCES users, state state NOT NULL, price numeric, quantity int DEFAULT 1, code text, due date);
CREATE INDEX orders_due ON orders (due);
CREATE INDEX orders_code ON orders (code) WHERE code <> '';
CREATE TABLE posts (id bigint PRIMARY KEY, slug text NOT NULL UNIQUE, title text, updated_at timestamptz);
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.updated_at := now(); RETURN NEW; END';
CREATE TRIGGER touch BEFORE UPDATE ON posts FOR EACH ROW EXECUTE FUNCTION touch();
