CREATE TYPE state AS ENUM ('new', 'packed', 'paid');
CREATE DOMAIN positive AS integer CHECK (VALUE > 0);
CREATE TABLE users (id int PRIMARY KEY, name text NOT NULL, email text NOT NULL, fax text, city varchar(40), visits int DEFAULT 0);
CREATE UNIQUE INDEX users_email ON users (email);
CREATE TABLE orders (id bigint PRIMARY KEY, user_id bigint, state state NOT NULL, price numeric, quantity int, boxes positive, code text);
ALTER TABLE orders ADD CONSTRAINT price_positive CHECK (price > 0);
