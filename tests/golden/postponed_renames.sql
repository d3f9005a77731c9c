ALTER TABLE users RENAME COLUMN fax TO telefax;
CREATE INDEX users_telefax ON users (telefax);
