-- syzygy split --stage both
ALTER TABLE users ADD COLUMN order_count int NOT NULL DEFAULT 0;
UPDATE users SET order_count = (SELECT count(*) FROM orders WHERE orders.user_id = users.id);
