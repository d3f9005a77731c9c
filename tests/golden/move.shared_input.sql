-- syzygy split --reverse "price = total / quantity" --fill follow
ALTER TABLE orders ADD COLUMN total numeric;
UPDATE orders SET total = price * quantity;
ALTER TABLE orders DROP COLUMN price;
