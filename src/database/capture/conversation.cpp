#include "capture/conversation.h"

#include <algorithm>
#include <charconv>

#include "base/name.h"
#include "db/quote.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/text/statements.h"

namespace syzygy::capture {
namespace {

constexpr std::uint32_t kProtocolMajor = 3;
constexpr std::uint32_t kSslRequest = 80877103;
constexpr std::uint32_t kGssRequest = 80877104;
constexpr std::uint32_t kNullLength = 0xFFFF'FFFF;
constexpr std::uint32_t kUnknownType = 705;
constexpr std::uint32_t kAskForPassword = 3;

// Reads the fields of a message. Past its end they are zero or empty, and the server rejects such a message.
class WireFields {
 public:
  explicit WireFields(std::string_view body) : rest_(body) {}

  [[nodiscard]] bool at_end() const { return rest_.empty(); }

  std::string_view bytes(std::size_t count) {
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  std::uint32_t number(std::size_t width) {
    std::uint32_t value = 0;
    for (const char byte : bytes(width)) value = value << 8U | static_cast<unsigned char>(byte);
    return value;
  }
  std::string text() {
    std::string taken(bytes(rest_.find('\0')));
    bytes(1);
    return taken;
  }
  // Preceded by their count.
  std::vector<std::uint32_t> numbers(std::size_t width) {
    std::vector<std::uint32_t> values;
    for (std::uint32_t count = number(2); count > 0 && !at_end(); --count) values.push_back(number(width));
    return values;
  }

 private:
  std::string_view rest_;
};

std::string wire_number(std::size_t value) {
  std::string bytes;
  for (const unsigned shift : {24U, 16U, 8U, 0U}) bytes.push_back(static_cast<char>(value >> shift & 0xFFU));
  return bytes;
}

std::string wire_message(char type, std::string_view body) {
  return type + wire_number(body.size() + 4) + std::string(body);
}

std::string wire_text(std::string_view text) { return std::string(text) + '\0'; }

struct Frame {
  enum class Kind : std::uint8_t { kIncomplete, kInvalid, kComplete };
  Kind kind = Kind::kIncomplete;
  char type = '\0';
  std::string_view body = {};
  std::size_t size = 0;
};

// The first message of a client has no type.
Frame next_frame(std::string_view bytes, bool typed, std::size_t bytes_max) {
  const std::size_t start = typed ? 1 : 0;
  if (bytes.size() < start + 4) return {};
  const std::size_t length = WireFields(bytes.substr(start)).number(4);
  if (length < 4 || length > bytes_max) return {Frame::Kind::kInvalid};
  if (bytes.size() < start + length) return {};
  return {Frame::Kind::kComplete, typed ? bytes.front() : '\0', bytes.substr(start + 4, length - 4), start + length};
}

// "-c search_path=a,\ b --role=app"
void add_startup_options(std::string_view options, NamedValues& settings) {
  std::string word;
  for (std::size_t i = 0; i <= options.size(); ++i) {
    if (i < options.size() && options[i] != ' ') {
      if (options[i] == '\\' && i + 1 < options.size()) ++i;
      word += options[i];
      continue;
    }
    if (word.starts_with("-c") || word.starts_with("--")) word.erase(0, 2);
    if (const std::size_t equals = word.find('='); equals != std::string::npos) {
      std::string name = word.substr(0, equals);
      std::ranges::replace(name, '-', '_');
      settings.emplace_back(std::move(name), word.substr(equals + 1));
    }
    word.clear();
  }
}

// A text that cannot be split counts as one statement.
std::deque<std::string> statements_in(const std::string& sql) {
  auto split = migration::split_statements(migration::Dialect::kPostgres, sql, "");
  if (!split) return {sql};
  std::deque<std::string> texts;
  for (migration::Statement& statement : *split) texts.push_back(std::move(statement.text));
  return texts;
}

}  // namespace

// ---- the client's messages

void Conversation::from_client(std::string_view bytes) {
  if (state_ == State::kEnded) return;
  from_client_ += bytes;
  read_client();
}

void Conversation::read_client() {
  std::size_t used = 0;
  while (state_ != State::kNeedsServer && state_ != State::kEnded) {
    const bool relays = state_ == State::kRelaying;
    const Frame frame = next_frame(std::string_view(from_client_).substr(used), state_ != State::kStartup,
                                   relays ? kMessageBytesMax : kLoginMessageBytesMax);
    if (frame.kind == Frame::Kind::kIncomplete) break;
    used += frame.size;
    if (frame.kind == Frame::Kind::kInvalid) {
      // Any process can connect, so only one that knows the password can spoil the transcript.
      relays ? refuse("sent a message that is malformed or larger than 64 MiB") : end();
    } else if (relays) {
      on_request(frame.type, frame.body);
    } else if (state_ == State::kStartup) {
      on_startup(frame.body);
    } else {
      on_password(frame.type, frame.body);
    }
  }
  from_client_.erase(0, used);
}

void Conversation::on_startup(std::string_view body) {
  WireFields fields(body);
  const std::uint32_t version = fields.number(4);
  if (version == kSslRequest || version == kGssRequest) {
    to_client_ += 'N';
    return;
  }
  if (version >> 16U != kProtocolMajor) return end();
  std::vector<std::string> extensions;
  for (std::string name = fields.text(); !name.empty(); name = fields.text()) {
    std::string value = fields.text();
    if (name == "database") {
      database_ = std::move(value);
    } else if (name == "options") {
      add_startup_options(value, settings_);
    } else if (name.starts_with("_pq_.")) {
      extensions.push_back(std::move(name));
    } else if (name != "user") {
      settings_.emplace_back(std::move(name), std::move(value));
    }
  }
  if (version != kProtocolMajor << 16U || !extensions.empty()) {
    std::string offer = wire_number(kProtocolMajor << 16U) + wire_number(extensions.size());
    for (const std::string& name : extensions) offer += wire_text(name);
    to_client_ += wire_message('v', offer);
  }
  to_client_ += wire_message('R', wire_number(kAskForPassword));
  state_ = State::kPassword;
}

void Conversation::on_password(char type, std::string_view body) {
  if (type != 'p' || body != wire_text(login_.password)) {
    return reject("28P01", "wrong password; syzygy capture passes it in DATABASE_URL and PGPASSWORD");
  }
  if (database_ != login_.database) return refuse("connected to another database, " + ascii_excerpt(database_));
  connection_ = ++transcript_.logins;
  state_ = State::kNeedsServer;
}

void Conversation::connected(const NamedValues& status) {
  state_ = State::kRelaying;
  to_client_ += wire_message('R', wire_number(0));
  for (const auto& [name, value] : status) to_client_ += wire_message('S', wire_text(name) + wire_text(value));
  to_client_ += wire_message('K', wire_number(0) + wire_number(0)) + wire_message('Z', "I");
  for (const auto& [name, value] : settings_) {
    record(
        {"SELECT pg_catalog.set_config(" + db::quoted_literal(name) + ", " + db::quoted_literal(value) + ", false)"});
  }
  begin_transaction();
  read_client();
}

void Conversation::on_request(char type, std::string_view body) {
  using Kind = Unanswered::Kind;
  if (type == 'F') return refuse("called a function through the fast-path interface, as for large objects");
  if (type == 'P' || type == 'B' || type == 'Q') transcript_.bytes += body.size();
  if (transcript_.bytes > kTranscriptBytesMax) return refuse("sent more than 512 MiB of SQL");
  to_server_ += wire_message(type, body);
  switch (type) {
    case 'P':
      return on_parse(body);
    case 'B':
      return on_bind(body);
    case 'Q':
      return on_query(body);
    case 'E': {
      const auto portal = portals_.find(WireFields(body).text());
      return expect({Kind::kExecute, portal == portals_.end() ? nullptr : portal->second});
    }
    case 'D':
      return expect({Kind::kDescribe});
    case 'C':
      return expect({Kind::kAcknowledged});
    case 'S':
      skipping_ = false;
      return expect({Kind::kSync});
    default:
      return;  // Flush, Terminate and the data of COPY have no answer
  }
}

void Conversation::on_parse(std::string_view body) {
  WireFields fields(body);
  const std::string name = fields.text();
  const std::string sql = fields.text();
  const std::deque<std::string> statements = statements_in(sql);
  auto prepared = std::make_shared<Prepared>(Prepared{statements.size() == 1 ? statements.front() : sql});
  prepared->declared = fields.numbers(4);
  if (!skipping_) prepared_[name] = prepared;
  const auto portal = std::make_shared<Portal>(Portal{std::move(prepared)});
  expect({Unanswered::Kind::kAcknowledged, portal});
  to_server_ += wire_message('D', "S" + wire_text(name));
  expect({Unanswered::Kind::kOwnDescribe, portal});
}

void Conversation::on_bind(std::string_view body) {
  WireFields fields(body);
  const std::string name = fields.text();
  const auto prepared = prepared_.find(fields.text());
  const auto portal = prepared == prepared_.end() ? nullptr : std::make_shared<Portal>(Portal{prepared->second});
  const std::vector<std::uint32_t> formats = fields.numbers(2);
  const std::size_t count = fields.number(2);
  for (std::size_t i = 0; portal != nullptr && i < count && !fields.at_end(); ++i) {
    Parameter& parameter = portal->parameters.emplace_back();
    parameter.binary = !formats.empty() && formats[std::min(i, formats.size() - 1)] != 0;
    if (const std::uint32_t length = fields.number(4); length != kNullLength) parameter.value = fields.bytes(length);
  }
  if (!skipping_) portals_[name] = portal;
  expect({Unanswered::Kind::kAcknowledged, portal});
}

void Conversation::on_query(std::string_view body) {
  expect({Unanswered::Kind::kQuery, nullptr, statements_in(WireFields(body).text())});
}

void Conversation::expect(Unanswered message) {
  if (unanswered_.size() >= kUnansweredMax) return refuse("sent more than 100,000 messages without reading a reply");
  if (!skipping_) unanswered_.push_back(std::move(message));
}

// ---- the server's messages

void Conversation::from_server(std::string_view bytes) {
  if (state_ != State::kRelaying) return;
  from_server_ += bytes;
  std::size_t used = 0;
  while (state_ == State::kRelaying) {
    const Frame frame = next_frame(std::string_view(from_server_).substr(used), true, kMessageBytesMax);
    if (frame.kind == Frame::Kind::kIncomplete) break;
    if (frame.kind == Frame::Kind::kInvalid) return refuse("asked for a row that is larger than 64 MiB");
    used += frame.size;
    on_reply(frame.type, frame.body);
  }
  from_server_.erase(0, used);
}

void Conversation::on_reply(char type, std::string_view body) {
  using Kind = Unanswered::Kind;
  if (unanswered_.empty()) {  // a notice, or the server is shutting down
    to_client_ += wire_message(type, body);
    return;
  }
  if (type == 'C' || type == 'I' || type == 's') {
    const std::string tag = on_complete(WireFields(body).text());
    if (state_ == State::kRelaying) to_client_ += wire_message(type, type == 'C' ? wire_text(tag) : "");
    return;
  }
  if ((type == 't' || type == 'T' || type == 'n') && !on_description(type, body)) return;
  to_client_ += wire_message(type, body);
  if (type == 'E') on_error();
  if (type == 'Z') on_ready(body);
  if ((type == '1' || type == '2' || type == '3') && unanswered_.front().kind == Kind::kAcknowledged) {
    unanswered_.pop_front();
  }
  // The server ignores a Sync while it waits for the data of a COPY.
  if (type == 'G' && unanswered_.size() > 1 && unanswered_[1].kind == Kind::kSync) {
    unanswered_.erase(unanswered_.begin() + 1);
  }
}

bool Conversation::on_description(char type, std::string_view body) {
  using Kind = Unanswered::Kind;
  Unanswered& first = unanswered_.front();
  const Kind kind = first.kind;
  if (kind == Kind::kQuery) {
    first.returns_rows = true;
    // The rest of a text that could not be split.
    if (first.statements.empty() && !uncommitted_.empty())
      transcript_.statements[uncommitted_.back()].returns_rows = true;
  } else if (kind == Kind::kOwnDescribe) {
    if (type == 't') first.portal->prepared->types = WireFields(body).numbers(4);
    if (type == 'T') first.portal->prepared->returns_rows = true;
  }
  if (type != 't' && (kind == Kind::kDescribe || kind == Kind::kOwnDescribe)) unanswered_.pop_front();
  return kind != Kind::kOwnDescribe;
}

// The statement that the server is answering; nullopt if there is none, or if it is recorded already.
std::optional<Sent> Conversation::take_statement() {
  Unanswered& first = unanswered_.front();
  if (!first.statements.empty()) {
    Sent sent{std::move(first.statements.front())};
    sent.returns_rows = std::exchange(first.returns_rows, false);
    first.statements.pop_front();
    return sent;
  }
  if (first.portal == nullptr || std::exchange(first.portal->recorded, true)) return std::nullopt;
  const Prepared& prepared = *first.portal->prepared;
  transcript_.bytes += prepared.sql.size();
  Sent sent{prepared.sql, std::move(first.portal->parameters)};
  sent.returns_rows = prepared.returns_rows;
  for (std::size_t i = 0; i < sent.parameters.size(); ++i) {
    const std::uint32_t declared = i < prepared.declared.size() ? prepared.declared[i] : 0;
    sent.parameters[i].declared = declared != 0 && declared != kUnknownType;
    sent.parameters[i].type = i < prepared.types.size() ? prepared.types[i] : declared;
  }
  return sent;
}

std::string Conversation::on_complete(std::string_view tag) {
  const bool executes = unanswered_.front().kind == Unanswered::Kind::kExecute;
  if (executes && unanswered_.front().portal == nullptr) {
    refuse("executed a statement that it had not prepared through the protocol");
    return {};
  }
  std::optional<Sent> statement = take_statement();
  if (executes) unanswered_.pop_front();
  if (!statement || !record(std::move(*statement))) return std::string(tag);
  const Sent& sent = transcript_.statements.back();
  follow_savepoint(tag, sent.sql);
  if (tag == "COMMIT") begin_transaction();
  const std::size_t digits = tag.rfind(' ') + 1;
  std::uint64_t count = 0;
  const bool has_count = std::from_chars(tag.data() + digits, tag.data() + tag.size(), count).ec == std::errc{};
  if (!has_count || !filter_) return std::string(tag);
  return std::string(tag.substr(0, digits)) + std::to_string(filter_(sent, count));
}

void Conversation::on_error() {
  using Kind = Unanswered::Kind;
  transaction_failed_ = true;
  if (std::optional<Sent> statement = take_statement()) {
    statement->outcome = Sent::Outcome::kFailed;
    record(std::move(*statement));
  }
  if (unanswered_.front().kind == Kind::kQuery) return;
  while (!unanswered_.empty() && unanswered_.front().kind != Kind::kSync) unanswered_.pop_front();
  skipping_ = unanswered_.empty();
}

void Conversation::on_ready(std::string_view body) {
  unanswered_.pop_front();
  if (body != "I") return;
  if (transaction_failed_) roll_back_to(0);
  begin_transaction();
}

// ---- the transcript

bool Conversation::record(Sent statement) {
  if (transcript_.statements.size() >= transcript_.statements_max || transcript_.bytes > kTranscriptBytesMax) {
    refuse("sent more than " + std::to_string(transcript_.statements_max) + " statements or 512 MiB of SQL");
    return false;
  }
  statement.connection = connection_;
  statement.transaction = transaction_;
  uncommitted_.push_back(transcript_.statements.size());
  transcript_.statements.push_back(std::move(statement));
  return true;
}

// ROLLBACK TO has the tag of ROLLBACK, and so has the COMMIT of a failed transaction.
void Conversation::follow_savepoint(std::string_view tag, std::string_view sql) {
  if (tag != "SAVEPOINT" && tag != "RELEASE" && tag != "ROLLBACK") return;
  const std::vector<std::string> names = migration::names_in(migration::Dialect::kPostgres, sql);
  const std::string name = names.empty() ? "" : names.back();
  if (tag == "SAVEPOINT") {
    savepoints_.emplace_back(name, uncommitted_.size());
  } else if (tag == "ROLLBACK" &&
             migration::find_keyword(migration::Dialect::kPostgres, sql, "TO") == std::string_view::npos) {
    roll_back_to(0);
    begin_transaction();
  } else {
    while (!savepoints_.empty() && savepoints_.back().first != name) savepoints_.pop_back();
    if (savepoints_.empty()) return;
    tag == "RELEASE" ? savepoints_.pop_back() : roll_back_to(savepoints_.back().second);
  }
}

void Conversation::roll_back_to(std::size_t kept) {
  for (; uncommitted_.size() > kept; uncommitted_.pop_back()) {
    Sent::Outcome& outcome = transcript_.statements[uncommitted_.back()].outcome;
    if (outcome == Sent::Outcome::kDone) outcome = Sent::Outcome::kRolledBack;
  }
  transaction_failed_ = false;
}

void Conversation::begin_transaction() {
  transaction_ = ++transcript_.transactions;
  transaction_failed_ = false;
  uncommitted_.clear();
  savepoints_.clear();
}

void Conversation::reject(std::string_view state, const std::string& message) {
  to_client_ += wire_message(
      'E', wire_text("SFATAL") + wire_text("VFATAL") + 'C' + wire_text(state) + 'M' + wire_text(message) + '\0');
  end();
}

void Conversation::refuse(const std::string& why) {
  if (transcript_.refusal.empty()) transcript_.refusal = why;
  if (state_ != State::kEnded) reject("08P01", "syzygy capture closed the connection: the tool " + why);
}

void Conversation::end() {
  roll_back_to(0);
  state_ = State::kEnded;
}

}  // namespace syzygy::capture
