-- syzygy split --bridge-renames --stage pre_deploy
ALTER TABLE users RENAME TO accounts;
