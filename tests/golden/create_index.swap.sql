CREATE INDEX orders_due_new ON orders (due, id);
DROP INDEX orders_due;
ALTER INDEX orders_due_new RENAME TO orders_due;
