-- syzygy split --reverse "name = concat_ws(' ', given, family)"
ALTER TABLE users ADD COLUMN given text, ADD COLUMN family text;
UPDATE users SET given = split_part(name, ' ', 1), family = split_part(name, ' ', 2);
ALTER TABLE users DROP COLUMN name;
