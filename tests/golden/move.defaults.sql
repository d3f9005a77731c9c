ALTER TABLE orders ADD COLUMN items bigint NOT NULL DEFAULT 1;
UPDATE orders SET items = quantity;
ALTER TABLE orders DROP COLUMN quantity;
