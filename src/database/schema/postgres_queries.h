// postgres_queries.h - the catalog queries behind a description, for PostgreSQL 13 and later.
//
// Each needs kCatalogScope before it, the settings of kCatalogSettings, and syzygy.only_schema. An ID is a letter for
// the catalog and an OID.
#pragma once

#include <span>
#include <string_view>

namespace syzygy::schema {

// A statement that fixes, for one transaction, every setting that changes how a definition is printed.
extern const std::string_view kCatalogSettings;
// A WITH clause that defines the application's schemas, relations, routines and types.
extern const std::string_view kCatalogScope;

// They return: ID, kind, name, definition, owner. A view's definition lacks its query.
std::span<const std::string_view> object_queries();
// They return: the object's ID, kind, name, definition.
std::span<const std::string_view> part_queries();

// Returns the ID and query of each view among the OIDs in the array that is appended to it.
extern const std::string_view kViewQueries;
extern const std::string_view kInvalidIndexes;

}  // namespace syzygy::schema
