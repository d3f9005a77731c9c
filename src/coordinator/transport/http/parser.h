// parser.h - parses HTTP/1.1 requests from bytes, using Beast. It does no I/O.
//
// Each object parses one request. It keeps only the headers that are used, so that a waiting request needs little
// memory. It accepts arbitrary bytes: invalid input yields kBad and the problem to respond with. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "transport/http/problem.h"

namespace syzygy::http {

inline constexpr std::size_t kHeaderBytesMax = 16'384;

struct Head {
  std::string method;
  std::string target;
  bool http_1_0 = false;
  bool keep_alive = true;
  bool has_body = false;
  std::optional<std::uint64_t> content_length;
  bool expects_continue = false;
  unsigned hosts = 0;
  std::string host;
  std::string origin;
  std::string authorization;
  std::string content_type;
  std::string content_encoding;
  std::string idempotency_key;
  std::string last_event_id;
};

class Parser {
 public:
  explicit Parser(std::size_t body_max);
  ~Parser();

  enum class Progress {
    kMore,  // pass the unused bytes again, followed by more
    kHead,  // the header is complete (returned once); call put() again, even with no bytes
    kDone,
    kBad,
  };
  // Parses from the start of `bytes`, and sets `used` to the number consumed.
  Progress put(std::string_view bytes, std::size_t& used);

  [[nodiscard]] Head& head();
  [[nodiscard]] std::string& body();
  [[nodiscard]] const Problem& problem() const;  // of kBad

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace syzygy::http
