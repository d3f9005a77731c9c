-- syzygy split --stage post_deploy
ALTER TABLE orders ADD UNIQUE (code);
