-- syzygy split --reverse "settings = settings || jsonb_build_object('locale', locale)"
ALTER TABLE users ADD COLUMN locale text;
UPDATE users SET locale = settings->>'locale';
