-- A condition: restoring the row `net` would overwrite a value, other than NULL, in the column of `move`.
(net.after ->> move.number is not null and net.before -> move.number <> net.after -> move.number)
