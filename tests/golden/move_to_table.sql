CREATE TABLE faxes (user_id int PRIMARY KEY REFERENCES users ON DELETE CASCADE, number text);
INSERT INTO faxes (user_id, number) SELECT id, fax FROM users WHERE fax IS NOT NULL;
ALTER TABLE users DROP COLUMN fax;
