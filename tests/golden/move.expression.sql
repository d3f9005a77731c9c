-- syzygy split --reverse "price = cents / 100.0"
ALTER TABLE orders ADD COLUMN cents bigint;
UPDATE orders SET cents = price * 100;
ALTER TABLE orders ALTER COLUMN cents SET DEFAULT 0;
ALTER TABLE orders DROP COLUMN price;
