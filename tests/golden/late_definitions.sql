-- syzygy split --stage pre_deploy
CREATE TABLE addresses (id serial PRIMARY KEY, user_id int NOT NULL, city varchar(40), zip text);
INSERT INTO addresses (user_id, city, zip) SELECT id, city, zip FROM users;
ALTER TABLE users DROP COLUMN city, DROP COLUMN zip;
CREATE UNIQUE INDEX addresses_user ON addresses (user_id);
ALTER TABLE addresses ADD CONSTRAINT addresses_user_fkey FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE CASCADE;
