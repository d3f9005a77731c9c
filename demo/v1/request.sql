INSERT INTO customers (name, email, fax) VALUES ('Ada', 'ada@example.com', '555-0100');
SELECT name, fax FROM customers ORDER BY id DESC LIMIT 1;
