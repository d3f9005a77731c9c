ALTER TABLE posts ALTER COLUMN updated_at DROP DEFAULT;
ALTER TABLE posts ALTER COLUMN updated_at DROP NOT NULL;
ALTER TABLE posts ALTER COLUMN updated_at TYPE timestamptz USING updated_at::timestamptz;
ALTER TABLE posts ALTER COLUMN updated_at SET NOT NULL;
