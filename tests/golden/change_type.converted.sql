-- syzygy split --stage post_deploy
ALTER TABLE users ALTER COLUMN zip TYPE int USING zip::int;
