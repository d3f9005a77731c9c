INSERT INTO customers (full_name, email, domain) VALUES ('Grace', 'grace@example.org', 'example.org');
SELECT full_name, domain FROM customers ORDER BY id DESC LIMIT 1;
