DROP INDEX orders_due;
CREATE INDEX orders_due ON orders (due, id);
