-- syzygy split --stage pre_deploy
ALTER TABLE orders ADD COLUMN email text;
UPDATE orders SET email = (SELECT email FROM users WHERE users.id = orders.user_id);
ALTER TABLE orders ALTER COLUMN email SET NOT NULL;
