-- syzygy split --stage post_deploy
ALTER TABLE posts DROP CONSTRAINT posts_slug_key;
DROP INDEX IF EXISTS posts_slug_key;
ALTER TABLE posts ADD CONSTRAINT posts_slug_key UNIQUE (slug, title);
