ALTER TABLE users ALTER COLUMN city TYPE varchar(80);
CREATE INDEX users_city ON users (city);
