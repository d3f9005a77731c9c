-- syzygy split --stage post_deploy
DROP INDEX orders_code;
ALTER TABLE orders ALTER COLUMN code TYPE int USING code::int;
CREATE INDEX orders_code ON orders (code) WHERE code <> 0;
