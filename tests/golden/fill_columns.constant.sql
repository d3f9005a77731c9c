ALTER TABLE users ADD COLUMN verified boolean NOT NULL DEFAULT false;
UPDATE users SET verified = true;
ALTER TABLE orders ADD COLUMN notified boolean;
UPDATE orders SET notified = false;
