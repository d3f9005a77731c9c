-- syzygy split --fill once
ALTER TABLE users ADD COLUMN handle text;
UPDATE users SET handle = lower(name);
