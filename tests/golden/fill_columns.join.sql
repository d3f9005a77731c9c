-- syzygy split --stage pre_deploy
ALTER TABLE orders ADD COLUMN email text;
UPDATE orders SET email = users.email FROM users WHERE users.id = user_id;
