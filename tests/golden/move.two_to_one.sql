-- syzygy split --reverse "zip = split_part(place, ' ', 1)" --reverse "city = split_part(place, ' ', 2)"
ALTER TABLE users ADD COLUMN place text;
UPDATE users SET place = zip || ' ' || city;
ALTER TABLE users DROP COLUMN zip, DROP COLUMN city;
