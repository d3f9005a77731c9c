-- syzygy split --default "plan='free'"
ALTER TABLE users ADD COLUMN plan text NOT NULL;
