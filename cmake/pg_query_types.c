// Replaces the functions with which libpg_query's PL/pgSQL parser looks up a type (see pg_query.cmake).
//
// The parser has no catalog. Its own functions reject a type in another schema than public, VARIADIC, and %TYPE in a parameter or an array. They take
// every other user-defined type for a record, which rejects `SELECT ... INTO status, total` for an enum. Such a body would lose its inferred stage.
// Here, as in the library's versions up to 17, every type that is not built in is a scalar.
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "parser/parse_type.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

Oid assumed_array_type(Oid element) {
  const Oid array = OidIsValid(element) ? get_array_type(element) : InvalidOid;
  return OidIsValid(array) ? array : TEXTARRAYOID;
}

Oid assumed_element_type(Oid array) { return TEXTOID; }

static Oid scalar_type(const TypeName* type) {
  const int parts = list_length(type->names);
  if (parts == 0) return type->typeOid;
  if (type->pct_type || parts > 2 || (parts == 2 && strcmp(strVal(linitial(type->names)), "pg_catalog") != 0)) return TEXTOID;
  const Oid builtin = GetSysCacheOid2(TYPENAMENSP, Anum_pg_type_oid, PointerGetDatum(strVal(llast(type->names))), PG_CATALOG_NAMESPACE);
  if (!OidIsValid(builtin)) return TEXTOID;
  return ((Form_pg_type)GETSTRUCT(SearchSysCache1(TYPEOID, builtin)))->typtype == TYPTYPE_COMPOSITE ? TEXTOID : builtin;
}

static Oid type_of(const TypeName* type) { return type->arrayBounds == NIL ? scalar_type(type) : assumed_array_type(scalar_type(type)); }

Type LookupTypeName(ParseState* state, const TypeName* type, int32* modifier, bool missing_ok) {
  if (modifier != NULL) *modifier = -1;
  return SearchSysCache1(TYPEOID, type_of(type));
}

void typenameTypeIdAndMod(ParseState* state, const TypeName* type, Oid* id, int32* modifier) {
  *id = type_of(type);
  *modifier = -1;
}
