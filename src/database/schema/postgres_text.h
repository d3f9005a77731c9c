// postgres_text.h - one spelling for the definitions that PostgreSQL prints differently after it has parsed its own
// output, as in a dump and restore. Pure; accepts any bytes.
#pragma once

#include <string>

namespace syzygy::schema {

// `definition` is the output of a pg_get_...() function. Strings, and so quoted bodies of functions, stay as they are.
// The rewrites:
//   ARRAY[a, b]::text[]            ->  ARRAY[a::text, b::text]    an IN list on a varchar column
//   (ARRAY[a, b])::text[]          ->  ARRAY[(a)::text, (b)::text]    the same where there is no pretty output
//   'a'::character varying::text   ->  'a'::text                  the elements of that list
//   'a'::text AS text              ->  'a'::text                  an unnamed column of a subquery
std::string canonical_postgres(std::string definition);

}  // namespace syzygy::schema
