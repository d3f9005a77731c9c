// Replaces the two functions with which libpg_query's PL/pgSQL parser looks up a type.
//
// The parser has no catalog. Its own functions reject a type in another schema than public, and %TYPE in a parameter. They take every other
// user-defined type for a record, which rejects `SELECT ... INTO status, total` for an enum. Such a body would lose its inferred stage. Here, as in
// the library's versions up to 17, every type that is not built in is a scalar.
#include "postgres.h"

#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "parser/parse_type.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

static Oid builtin_type(const TypeName* type) {
  const int parts = list_length(type->names);
  if (parts == 0) return type->typeOid;
  if (type->pct_type || parts > 2 || (parts == 2 && strcmp(strVal(linitial(type->names)), "pg_catalog") != 0)) return InvalidOid;
  return GetSysCacheOid2(TYPENAMENSP, Anum_pg_type_oid, PointerGetDatum(strVal(llast(type->names))), ObjectIdGetDatum(PG_CATALOG_NAMESPACE));
}

static Oid type_of(const TypeName* type) {
  const Oid builtin = builtin_type(type);
  const Oid element = OidIsValid(builtin) ? builtin : TEXTOID;
  if (type->arrayBounds == NIL) return element;
  const Oid array = get_array_type(element);
  return OidIsValid(array) ? array : TEXTARRAYOID;
}

Type LookupTypeName(ParseState* state, const TypeName* type, int32* modifier, bool missing_ok) {
  if (modifier != NULL) *modifier = -1;
  return SearchSysCache1(TYPEOID, ObjectIdGetDatum(type_of(type)));
}

void typenameTypeIdAndMod(ParseState* state, const TypeName* type, Oid* id, int32* modifier) {
  *id = type_of(type);
  *modifier = -1;
}
