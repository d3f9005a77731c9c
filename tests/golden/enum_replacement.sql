ALTER TYPE state RENAME TO state_old;
CREATE TYPE state AS ENUM ('new', 'paid');
ALTER TABLE orders ALTER COLUMN state TYPE state USING state::text::state;
DROP TYPE state_old;
