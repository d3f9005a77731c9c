UPDATE orders SET quantity = 1 WHERE quantity IS NULL;
ALTER TABLE orders ALTER COLUMN quantity TYPE integer, ALTER COLUMN quantity SET DEFAULT 1, ALTER COLUMN quantity SET NOT NULL;
