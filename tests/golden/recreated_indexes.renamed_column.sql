-- syzygy split --bridge-renames --stage pre_deploy
DROP INDEX users_email;
ALTER TABLE users RENAME COLUMN email TO address;
CREATE UNIQUE INDEX users_address ON users (address);
