-- syzygy split --fill follow
ALTER TABLE posts ADD COLUMN heading text;
ALTER TABLE posts DISABLE TRIGGER USER;
UPDATE posts SET heading = upper(title);
ALTER TABLE posts ENABLE TRIGGER USER;
