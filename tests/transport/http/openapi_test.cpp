// Compares docs/openapi.yaml with the router and the proto, in both directions. Only the descriptions are not compared.
// The file keeps to block style with two spaces a level, which is all that the reader below understands.
#include <google/protobuf/descriptor.h>
#include <gtest/gtest.h>

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/struct.pb.h>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <sstream>

#include "syzygy/v1/activity.pb.h"
#include "syzygy/v1/syzygy.pb.h"
#include "tests/paths.h"
#include "transport/http/assets.h"
#include "transport/http/router.h"
#include "transport/wire/json.h"

namespace syzygy::http {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::EnumDescriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::MethodDescriptor;

// A tree of block mappings and lists; a list's items are its lines.
struct Node {
  std::string name;
  std::string value;
  std::vector<std::string> items;
  std::vector<Node> children;

  [[nodiscard]] const Node* find(const std::string& key) const {
    for (const Node& child : children) {
      if (child.name == key) return &child;
    }
    return nullptr;
  }
  [[nodiscard]] std::string at(const std::string& key) const {
    const Node* node = find(key);
    return node == nullptr ? "" : node->value;
  }
};

std::string unquoted(std::string text) {
  if (text.size() >= 2 && text.front() == '"' && text.back() == '"') return text.substr(1, text.size() - 2);
  return text;
}

Node read_yaml(const std::string& text) {
  Node root;
  std::vector<std::pair<int, Node*>> path{{-1, &root}};
  std::istringstream lines(text);
  std::string line;
  while (std::getline(lines, line)) {
    const std::size_t indent = line.find_first_not_of(' ');
    if (indent == std::string::npos || line[indent] == '#') continue;
    EXPECT_EQ(indent % 2, 0U) << line;
    while (path.back().first >= static_cast<int>(indent)) path.pop_back();
    std::string content = line.substr(indent);
    if (content.starts_with("- ")) {
      path.back().second->items.push_back(content.substr(2));
      continue;
    }
    // A key may be quoted, and hold no ": " of its own.
    const std::size_t colon =
        content.find(content.ends_with(":") && content.find(": ") == std::string::npos ? ":" : ": ");
    const std::size_t end =
        content.ends_with(":") && content.find(": ") == std::string::npos ? content.size() - 1 : colon;
    if (end == std::string::npos) {
      ADD_FAILURE() << "not a mapping: " << line;
      continue;
    }
    Node child;
    if (end + 2 <= content.size()) child.value = unquoted(content.substr(end + 2));
    child.name = unquoted(content.substr(0, end));
    // The keys of a list's items are all added to the list, so they may repeat.
    if (path.back().second->items.empty()) EXPECT_EQ(path.back().second->find(child.name), nullptr) << line;
    path.back().second->children.push_back(std::move(child));
    path.emplace_back(static_cast<int>(indent), &path.back().second->children.back());
  }
  return root;
}

const Node& document() {
  static const Node kDocument = [] {
    std::ifstream file(test::source_path("docs/openapi.yaml"));
    std::ostringstream text;
    text << file.rdbuf();
    EXPECT_EQ(text.str(), assets::kOpenApi) << "what is served is another file: build again";
    return read_yaml(text.str());
  }();
  return kDocument;
}

// Follows `keys` from `from`. Throws if one is missing, which fails the test.
const Node& below(const Node& from, std::initializer_list<std::string_view> keys) {
  const Node* node = &from;
  for (const std::string_view key : keys) {
    const Node* child = node->find(std::string(key));
    if (child == nullptr) throw std::runtime_error(node->name + " has no " + std::string(key));
    node = child;
  }
  return *node;
}

const Node& schemas() { return below(document(), {"components", "schemas"}); }

const Node& operation_of(const Route& route) {
  return below(document(), {"paths", route.pattern, route.method == "POST" ? "post" : "get"});
}

// The target of a list item such as `$ref: "#/components/schemas/Plan"`.
std::string reference_in(const std::string& item) { return unquoted(item.substr(std::string_view("$ref: ").size())); }

std::string schema_name(const std::string& full) {
  const std::string prefix = "syzygy.v1.";
  return full.starts_with(prefix) ? full.substr(prefix.size()) : full;
}

std::string schema_reference(const std::string& full) { return "#/components/schemas/" + schema_name(full); }

std::string in_capitals(std::string text) {
  for (char& c : text) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return text;
}

// ---- the proto ----

std::vector<const google::protobuf::FileDescriptor*> http_protos() {
  return {v1::JoinRequest::descriptor()->file(), v1::Backfill::descriptor()->file()};
}

// By name, which is the route's ID.
std::map<std::string, const MethodDescriptor*> http_calls() {
  std::map<std::string, const MethodDescriptor*> calls;
  for (const auto* file : http_protos()) {
    for (int s = 0; s < file->service_count(); ++s) {
      for (int m = 0; m < file->service(s)->method_count(); ++m) {
        calls[file->service(s)->method(m)->name()] = file->service(s)->method(m);
      }
    }
  }
  return calls;
}

std::vector<std::pair<Route, const MethodDescriptor*>> routed_calls() {
  const auto calls = http_calls();
  std::vector<std::pair<Route, const MethodDescriptor*>> routed;
  for (const Route& route : routes()) {
    if (route.pattern.starts_with("/v1/")) routed.emplace_back(route, calls.at(std::string(route.id)));
  }
  return routed;
}

// ---- types, written alike for a field and for a schema ----

std::string shape_of_value(const FieldDescriptor* field) {
  switch (field->type()) {
    case FieldDescriptor::TYPE_STRING:
      return "string";
    case FieldDescriptor::TYPE_UINT64:
      return "string pattern=^[0-9]+$";
    case FieldDescriptor::TYPE_BOOL:
      return "boolean";
    case FieldDescriptor::TYPE_UINT32:
      return "integer minimum=0";
    case FieldDescriptor::TYPE_INT32:
      return "integer";
    case FieldDescriptor::TYPE_DOUBLE:
      return "number";
    case FieldDescriptor::TYPE_ENUM:
      return schema_reference(field->enum_type()->full_name());
    case FieldDescriptor::TYPE_MESSAGE:
      if (field->message_type()->full_name() == "google.protobuf.Timestamp") return "string format=date-time";
      if (field->message_type()->full_name() == "google.protobuf.Duration") return schema_reference("Duration");
      return schema_reference(field->message_type()->full_name());
    default:
      throw std::runtime_error("add the JSON form of " + field->full_name() + " to this test");
  }
}

std::string shape_of(const FieldDescriptor* field) {
  if (field->is_map()) return "object of " + shape_of_value(field->message_type()->map_value());
  return (field->is_repeated() ? "array of " : "") + shape_of_value(field);
}

// A URL has neither JSON's limit on integers nor its syntax for durations.
std::string shape_in_url(const FieldDescriptor* field) {
  if (field->type() == FieldDescriptor::TYPE_UINT64) return "integer minimum=0";
  return shape_of(field) == schema_reference("Duration") ? "string" : shape_of(field);
}

// Includes every key but the description, so that a constraint which the proto lacks is a difference.
std::string shape_of(const Node& schema) {
  std::string shape = schema.at("type");
  for (const Node& key : schema.children) {
    if (key.name == "$ref") {
      shape += key.value;
    } else if (key.name == "allOf") {
      for (const std::string& item : key.items) shape += reference_in(item);
    } else if (key.name == "items" || key.name == "additionalProperties") {
      shape += " of " + shape_of(key);
    } else if (key.name != "type" && key.name != "description") {
      shape += " " + key.name + "=" + key.value;
    }
  }
  return shape;
}

using Shapes = std::map<std::string, std::string>;  // by the name of a field or parameter

Shapes properties_of(const Node& schema) {
  // A proto cannot say which fields the daemon requires.
  const Node* const required = schema.find("required");
  EXPECT_EQ(shape_of(schema), std::string("object ") + (required != nullptr ? "required= " : "") +
                                  "properties=" + schema.at("properties"))
      << schema.name;
  Shapes shapes;
  for (const Node& property : below(schema, {"properties"}).children) shapes[property.name] = shape_of(property);
  if (required == nullptr) return shapes;
  for (const std::string& name : required->items) EXPECT_TRUE(shapes.contains(name)) << schema.name << "." << name;
  return shapes;
}

// ---- routes ----

TEST(OpenApi, CoversEveryProtoButTheAuditLog) {
  std::set<std::string> known{"syzygy/v1/audit.proto"};  // served over gRPC only
  for (const auto* file : http_protos()) known.insert(file->name());
  std::set<std::string> present;
  for (const auto& file : std::filesystem::directory_iterator(test::source_path("proto/syzygy/v1"))) {
    if (file.path().extension() == ".proto") present.insert("syzygy/v1/" + file.path().filename().string());
  }
  EXPECT_EQ(present, known);
}

TEST(OpenApi, PathsAreTheRoutes) {
  std::set<std::string> written;
  for (const Node& path : below(document(), {"paths"}).children) {
    for (const Node& operation : path.children) {
      written.insert(in_capitals(operation.name) + " " + path.name + " " + operation.at("operationId"));
    }
  }
  std::set<std::string> routed;
  for (const Route& route : routes()) {
    routed.insert(std::string(route.method) + " " + std::string(route.pattern) + " " + std::string(route.id));
    EXPECT_EQ(operation_of(route).at("security"), route.open ? "[]" : "") << route.id << ": open without a token?";
    EXPECT_EQ(below(operation_of(route), {"responses", "default"}).at("$ref"), "#/components/responses/Problem");
  }
  EXPECT_EQ(written, routed);
}

TEST(OpenApi, OptionsListsEveryMethodOfAPath) {
  for (const Node& path : below(document(), {"paths"}).children) {
    std::string allow;
    for (const Node& operation : path.children) {
      allow += operation.name == "get" ? "GET, HEAD, " : in_capitals(operation.name) + ", ";
    }
    const auto options = match("OPTIONS", path.name);
    ASSERT_TRUE(options) << path.name;
    EXPECT_EQ(options->allow, allow + "OPTIONS") << path.name;
  }
}

TEST(OpenApi, EveryCallHasOneRoute) {
  std::multiset<std::string> declared;
  for (const auto& [name, call] : http_calls()) declared.insert(name);
  std::multiset<std::string> routed;
  for (const auto& [route, call] : routed_calls()) routed.emplace(route.id);
  EXPECT_EQ(routed, declared);
}

TEST(OpenApi, BodiesAreTheMessages) {
  for (const auto& [route, call] : routed_calls()) {
    SCOPED_TRACE(route.id);
    const Node& operation = operation_of(route);
    if (route.method == "POST") {
      EXPECT_EQ(shape_of(below(operation, {"requestBody", "content", "application/json", "schema"})),
                schema_reference(call->input_type()->full_name()));
    } else {
      EXPECT_EQ(operation.find("requestBody"), nullptr);
    }
    const std::string_view type = call->server_streaming() ? "text/event-stream" : "application/json";
    EXPECT_EQ(shape_of(below(operation, {"responses", "200", "content", type, "schema"})),
              schema_reference(call->output_type()->full_name()));
  }
}

// ---- parameters ----

// The operation's parameters that are `in` the path, the query or the header.
Shapes parameters_of(const Route& route, const std::string& in) {
  Shapes shapes;
  const Node* listed = operation_of(route).find("parameters");
  if (listed == nullptr) return shapes;
  for (const std::string& item : listed->items) {
    const std::string reference = reference_in(item);
    const Node& parameter = below(document(), {"components", "parameters", reference.substr(reference.rfind('/') + 1)});
    if (parameter.at("in") != in) continue;
    EXPECT_EQ(parameter.at("required"), in == "path" ? "true" : "") << reference;
    EXPECT_TRUE(shapes.emplace(parameter.at("name"), shape_of(below(parameter, {"schema"}))).second) << reference;
  }
  return shapes;
}

TEST(OpenApi, ParametersAreTheRoutes) {
  for (const Route& route : routes()) {
    SCOPED_TRACE(route.id);
    std::set<std::string> written;
    for (const auto& [name, shape] : parameters_of(route, "query")) written.insert(name);
    std::set<std::string> known(route.query.begin(), route.query.end());
    known.erase("");
    EXPECT_EQ(written, known);

    Shapes in_path;
    if (const std::size_t brace = route.pattern.find('{'); brace != std::string_view::npos) {
      in_path.emplace(route.pattern.substr(brace + 1, route.pattern.find('}') - brace - 1), "string");
    }
    EXPECT_EQ(parameters_of(route, "path"), in_path);
  }
}

std::string name_in_url(const FieldDescriptor* field) {
  static const std::map<std::string, std::string> kRenamed{
      {"syzygy.v1.GetTargetRequest.after_revision", "revision"},
      {"syzygy.v1.ListEventsRequest.after_revision", "after"},
      {"syzygy.v1.ListPresencesRequest.after", "afterInstance"},
  };
  return kRenamed.contains(field->full_name()) ? kRenamed.at(field->full_name()) : field->json_name();
}

// A GET has every field of its request in the URL. A POST has some there, and all in its body.
TEST(OpenApi, ParametersAreTheFieldsOfTheRequest) {
  for (const auto& [route, call] : routed_calls()) {
    Shapes written = parameters_of(route, "path");
    written.merge(parameters_of(route, "query"));
    Shapes known;
    for (int i = 0; i < call->input_type()->field_count(); ++i) {
      const FieldDescriptor* field = call->input_type()->field(i);
      if (route.method == "GET" || written.contains(name_in_url(field)))
        known[name_in_url(field)] = shape_in_url(field);
    }
    EXPECT_EQ(written, known) << route.id;
  }
}

TEST(OpenApi, HeadersAreThoseThatTheCallReads) {
  for (const auto& [route, call] : routed_calls()) {
    Shapes known;
    if (call->input_type()->FindFieldByName("request") != nullptr) known["Idempotency-Key"] = "string";
    if (route.operation == Operation::kWatchTarget) known["Last-Event-ID"] = "string";
    EXPECT_EQ(parameters_of(route, "header"), known) << route.id;
  }
}

// ---- schemas ----

void expect_enum(const EnumDescriptor* type, std::set<std::string>& compared) {
  const Node& schema = below(schemas(), {schema_name(type->full_name())});
  compared.insert(schema.name);
  std::vector<std::string> names;
  for (int i = 0; i < type->value_count(); ++i) names.push_back(type->value(i)->name());
  EXPECT_EQ(shape_of(schema), "string enum=") << type->full_name();
  EXPECT_EQ(below(schema, {"enum"}).items, names) << type->full_name();
}

void expect_message(const Descriptor* type, std::set<std::string>& compared) {
  if (type->options().map_entry()) return;
  const Node& schema = below(schemas(), {schema_name(type->full_name())});
  compared.insert(schema.name);
  Shapes known;
  for (int i = 0; i < type->field_count(); ++i) known[type->field(i)->json_name()] = shape_of(type->field(i));
  EXPECT_EQ(properties_of(schema), known) << type->full_name();
  for (int i = 0; i < type->nested_type_count(); ++i) expect_message(type->nested_type(i), compared);
  for (int i = 0; i < type->enum_type_count(); ++i) expect_enum(type->enum_type(i), compared);
}

TEST(OpenApi, SchemasAreTheMessages) {
  std::set<const Descriptor*> in_url;
  for (const auto& [route, call] : routed_calls()) {
    if (route.method == "GET") in_url.insert(call->input_type());
  }
  std::set<std::string> compared{"Problem", "Duration"};
  for (const auto* file : http_protos()) {
    for (int i = 0; i < file->message_type_count(); ++i) {
      if (!in_url.contains(file->message_type(i))) expect_message(file->message_type(i), compared);
    }
    for (int i = 0; i < file->enum_type_count(); ++i) expect_enum(file->enum_type(i), compared);
  }
  std::set<std::string> written;
  for (const Node& schema : schemas().children) written.insert(schema.name);
  EXPECT_EQ(written, compared);
}

TEST(OpenApi, ProblemHasTheFieldsThatAreSent) {
  google::protobuf::Struct problem;
  ASSERT_TRUE(wire::from_json(to_json(plain_problem(404, "ROUTE_UNKNOWN", "Not found.")), &problem));
  Shapes sent;
  for (const auto& [name, value] : problem.fields()) {
    if (value.has_string_value()) sent[name] = "string";
    if (value.has_number_value()) sent[name] = "integer";
    if (value.has_struct_value()) sent[name] = "object of string";
  }
  EXPECT_EQ(properties_of(below(schemas(), {"Problem"})), sent);
}

void collect_references(const Node& node, std::set<std::string>& references) {
  if (node.name == "$ref") references.insert(node.value);
  for (const std::string& item : node.items) {
    if (item.starts_with("$ref: ")) references.insert(reference_in(item));
  }
  for (const Node& child : node.children) collect_references(child, references);
}

TEST(OpenApi, ReferencesAreTheComponents) {
  std::set<std::string> referenced;
  collect_references(document(), referenced);
  std::set<std::string> defined;
  for (const std::string kind : {"parameters", "responses", "schemas"}) {
    for (const Node& component : below(document(), {"components", kind}).children) {
      defined.insert("#/components/" + kind + "/" + component.name);
    }
  }
  EXPECT_EQ(referenced, defined);
}

}  // namespace
}  // namespace syzygy::http
