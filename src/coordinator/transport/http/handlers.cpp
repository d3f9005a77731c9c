#include "transport/http/handlers.h"

#include <fmt/format.h>

#include "base/name.h"
#include "syzygy/v1/syzygy.pb.h"
#include "transport/http/assets.h"
#include "transport/http/backfill_metrics.h"
#include "transport/http/connection.h"
#include "transport/http/metrics.h"
#include "transport/http/streams.h"
#include "transport/http/workers.h"
#include "transport/wire/activity.h"
#include "transport/wire/gate_response.h"
#include "transport/wire/json.h"
#include "transport/wire/request.h"
#include "transport/wire/response.h"

namespace syzygy::http {

namespace {

constexpr std::size_t kReaders = 4;  // half of the store's connections
// After a restart, all dashboards send their few lists at once. A waiting list takes little memory.
constexpr std::size_t kQueuedReadsMax = 2'048;
constexpr std::size_t kParsers = 2;
constexpr std::size_t kQueuedBodiesMax = 256;
constexpr std::size_t kInlineBodyMax = 65'536;  // larger ones are parsed by a worker

constexpr std::string_view kText = "text/plain; charset=utf-8";

// The page loads nothing from elsewhere, runs no inline script, and cannot be framed.
constexpr std::string_view kContentSecurityPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

Error invalid(std::string reason, std::string message, const std::string& field) {
  return {ErrorCode::kInvalidArgument, std::move(reason), std::move(message), {{"field", field}}, std::nullopt};
}

Response answer_error(const Error& error) { return respond_with(to_problem(error)); }

Response answer_message(const google::protobuf::Message& body) { return respond_with(wire::to_json(body) + "\n"); }

Result<Duration> wait_of(const Match& match) {
  const auto text = match.parameter("wait");
  if (!text) return Duration{0};
  const auto wait = parse_duration(*text);
  if (!wait) {
    return std::unexpected(
        invalid("DURATION_INVALID",
                fmt::format("\"{}\" is not a valid wait. Use a duration such as 30s, 500ms or 2m (capped at {} s).",
                            ascii_excerpt(*text), api::kWaitMax.count() / 1'000),
                "wait"));
  }
  return *wait;
}

Result<std::uint64_t> number_of(const Match& match, std::string_view key) {
  const auto text = match.parameter(key);
  if (!text || text->empty()) return 0;
  const auto number = parse_number(*text);
  if (!number) {
    return std::unexpected(invalid(
        "NUMBER_INVALID",
        fmt::format("\"{}\" is not a valid value for {}. Use a non-negative integer.", ascii_excerpt(*text), key),
        std::string(key)));
  }
  return *number;
}

Result<bool> flag_of(const Match& match, std::string_view key) {
  const std::string text = match.parameter(key).value_or("false");
  if (text == "true" || text == "false") return text == "true";
  return std::unexpected(invalid(
      "FLAG_INVALID", fmt::format("\"{}\" is not a valid value for {}. Use true or false.", ascii_excerpt(text), key),
      std::string(key)));
}

Result<std::size_t> page_size_of(const Match& match) {
  const auto number = SYZYGY_TRY(number_of(match, "pageSize"));
  return wire::page_size(static_cast<std::uint32_t>(std::min<std::uint64_t>(number, api::kPageSizeMax)));
}

// Fills in a missing `request` from the Idempotency-Key header. The IETF draft quotes the key; the quotes are removed.
Result<void> add_request_id(std::string_view key, google::protobuf::Message& message) {
  const auto* field = message.GetDescriptor()->FindFieldByName("request");
  if (key.empty() || field == nullptr || message.GetReflection()->HasField(message, field)) return {};
  if (key.size() >= 2 && key.starts_with('"') && key.ends_with('"')) key = key.substr(1, key.size() - 2);
  if (key.empty() || key.size() > kNameBytesMax || !is_utf8(key)) {
    return std::unexpected(invalid("IDEMPOTENCY_KEY_INVALID",
                                   fmt::format("Idempotency-Key must be 1 to {} bytes of UTF-8.", kNameBytesMax),
                                   "Idempotency-Key"));
  }
  auto* id = static_cast<v1::RequestId*>(message.GetReflection()->MutableMessage(&message, field));
  id->set_incarnation(std::string(key));
  id->set_sequence(1);
  return {};
}

}  // namespace

struct Handlers::Impl {
  Impl(api::Service& s, Common& c) : service(s), common(c) {}

  api::Service& service;
  Common& common;
  StateCache states;
  // Separate, so that lists never delay a join with a large plan.
  Workers readers{kReaders, kQueuedReadsMax};
  Workers parsers{kParsers, kQueuedBodiesMax};

  // Builds the message from the body and the path. The path takes precedence.
  template <class Message>
  Result<Message> read(const Request& request, void (*name)(Message&, const std::string&)) {
    Message message;
    SYZYGY_TRY(wire::from_json(request.body, &message));
    // Check here, for a clearer error than the serialiser's.
    if (!is_utf8(request.match.name)) {
      return std::unexpected(
          invalid("NAME_INVALID", "The name in the path is not UTF-8. Percent-encode the name's UTF-8 bytes.", "path"));
    }
    name(message, request.match.name);
    SYZYGY_TRY(add_request_id(request.idempotency_key, message));
    return message;
  }

  template <class Message, class Answer>
  void submit(const Request& request, const Ticket& ticket) {
    auto message = read<Message>(request, [](Message& m, const std::string& name) { m.set_target(name); });
    if (!message) return ticket.respond(answer_error(message.error()));
    auto command = wire::to_command(*message);
    if (!command) return ticket.respond(answer_error(command.error()));
    service.submit(request.caller, command->target, std::move(command->command),
                   [ticket](Result<engine::TargetAnswer> answer) {
                     // Serialise on the connection's thread, to keep the engine's thread free.
                     ticket.then([answer = std::move(answer)](Connection& connection) {
                       if (!answer) return connection.respond(answer_error(answer.error()));
                       Answer out;
                       if (auto ok = wire::to_response(*answer, &out); !ok) {
                         return connection.respond(answer_error(ok.error()));
                       }
                       connection.respond(answer_message(out));
                     });
                   });
  }

  template <class Message>
  void barrier(const Request& request, const Ticket& ticket) {
    auto message = read<Message>(request, [](Message& m, const std::string& name) { m.set_namespace_(name); });
    if (!message) return ticket.respond(answer_error(message.error()));
    auto command = wire::to_command(*message);
    if (!command) return ticket.respond(answer_error(command.error()));
    if (request.match.parameter("wait")) {
      const auto wait = wait_of(request.match);
      if (!wait) return ticket.respond(answer_error(wait.error()));
      command->wait = *wait;
    }
    const Duration wait = command->wait;
    waiting(ticket, wait, [this, ticket, command = *std::move(command), caller = request.caller]() mutable {
      return service.barrier(caller, command.name, std::move(command.command), command.wait,
                             [ticket, name = command.name](Result<engine::BarrierAnswer> answer) {
                               ticket.then([answer = std::move(answer), name](Connection& connection) {
                                 if (!answer) return connection.respond(answer_error(answer.error()));
                                 v1::BarrierResponse out;
                                 if (auto ok = wire::to_response(name, *answer, &out); !ok) {
                                   return connection.respond(answer_error(ok.error()));
                                 }
                                 connection.respond(answer_message(out));
                               });
                             });
    });
  }

  void get(const Request& request, const Ticket& ticket) {
    const auto after = number_of(request.match, "revision");
    const auto wait = wait_of(request.match);
    if (!after || !wait) return ticket.respond(answer_error(!after ? after.error() : wait.error()));
    waiting(
        ticket, *wait,
        [this, ticket, after = Revision{*after}, wait = *wait, name = request.match.name, caller = request.caller,
         epoch = request.match.parameter("epoch").value_or("")] {
          return service.get(caller, name, epoch, after, wait, [this, ticket](Result<engine::TargetStatePtr> state) {
            ticket.then([this, state = std::move(state)](Connection& connection) {
              connection.respond(state ? states.respond(*state) : answer_error(state.error()));
            });
          });
        },
        true);
  }

  void presences(const Request& request, const Ticket& ticket) {
    const auto size = page_size_of(request.match);
    if (!size) return ticket.respond(answer_error(size.error()));
    service.get(request.caller, request.match.name, "", Revision{}, Duration{0},
                [ticket, size = *size,
                 after = request.match.parameter("afterInstance").value_or("")](Result<engine::TargetStatePtr> state) {
                  ticket.then([state = std::move(state), size, after](Connection& connection) {
                    if (!state) return connection.respond(answer_error(state.error()));
                    connection.respond(answer_message(wire::to_presences(**state, after, size)));
                  });
                });
  }

  void check_release(const Request& request, const Ticket& ticket) {
    const auto message = read<v1::CheckReleaseRequest>(
        request, [](v1::CheckReleaseRequest& m, const std::string& name) { m.set_target(name); });
    auto query = message ? wire::to_query(*message) : std::unexpected(message.error());
    if (!query) return ticket.respond(answer_error(query.error()));
    service.check_release(
        request.caller, *std::move(query),
        [ticket, release = message->release(), applied = message->has_applied()](Result<round::Compatibility> found) {
          ticket.respond(found ? answer_message(wire::to_check_response(*found, release, applied))
                               : answer_error(found.error()));
        });
  }

  void report_activity(const Request& request, const Ticket& ticket) {
    const auto message = read<v1::ReportActivityRequest>(
        request, [](v1::ReportActivityRequest& m, const std::string& name) { m.set_target(name); });
    auto report = message ? wire::to_report(*message) : std::unexpected(message.error());
    if (!report) return ticket.respond(answer_error(report.error()));
    service.report_activity(
        request.caller, message->target(), *std::move(report), [ticket](const Result<void>& stored) {
          ticket.respond(stored ? answer_message(v1::ReportActivityResponse()) : answer_error(stored.error()));
        });
  }

  void list_activity(const Request& request, const Ticket& ticket) {
    const auto size = page_size_of(request.match);
    if (!size) return ticket.respond(answer_error(size.error()));
    readers.run(ticket, [this, ticket, size = *size, caller = request.caller,
                         target = request.match.parameter("target").value_or(""),
                         after = request.match.parameter("pageToken").value_or("")] {
      const auto page = service.list_activity(caller, target, after, size);
      ticket.respond(page ? answer_message(wire::to_activity_response(*page)) : answer_error(page.error()));
    });
  }

  void refuse_report(const Request& request, const Ticket& ticket) {
    v1::AttendRequest report;
    if (wire::from_json(request.body, &report) && !report.ended()) {
      service.note_rejected_report(request.caller, request.match.name, report.party());
    }
    ticket.respond(respond_with(*request.refusal));
  }

  // Submits from the connection's thread, which knows whether the caller is still there. If it disconnects, the wait is
  // cancelled so that it stops counting against the engine's limit.
  template <class Ask>
  void waiting(const Ticket& ticket, Duration wait, Ask ask, bool speaks = false) {
    if (wait == Duration{0}) {
      ask();
      return;
    }
    ticket.then([this, ask = std::move(ask), spoken = speaks ? wait : Duration{0}](Connection& connection) mutable {
      const engine::WaitId id = ask();
      if (id != 0) connection.park([this, id] { service.cancel(id); }, spoken);
    });
  }

  void watch(const Request& request, const Ticket& ticket) {
    auto after = number_of(request.match, "revision");
    if (!after) return ticket.respond(answer_error(after.error()));
    Seen seen{request.match.parameter("epoch").value_or(""), Revision{*after}};
    if (!request.last_event_id.empty()) {
      const auto last = parse_event_id(request.last_event_id);
      if (!last) {
        return ticket.respond(answer_error(invalid("EVENT_ID_INVALID",
                                                   "Last-Event-ID is invalid: it must have the form EPOCH-REVISION. "
                                                   "Send the id of the last event received, or omit the header.",
                                                   "Last-Event-ID")));
      }
      seen = *last;
    }
    open(
        request, ticket, [this] { return std::make_unique<TargetStream>(states, common.counters); },
        [this, seen, name = request.match.name, caller = request.caller](auto on_update, auto on_heartbeat) {
          return service.watch(caller, name, seen.epoch, seen.revision, std::move(on_update), std::move(on_heartbeat));
        });
  }

  void watch_all(const Request& request, const Ticket& ticket) {
    open(
        request, ticket, [] { return std::make_unique<SummaryStream>(); },
        [this, prefix = request.match.parameter("prefix").value_or(""), caller = request.caller](auto on_update,
                                                                                                 auto on_heartbeat) {
          return service.watch_all(caller, prefix, std::move(on_update), std::move(on_heartbeat));
        });
  }

  // A sink that passes what it receives to the ticket's stream, on the connection's thread.
  template <class Item>
  static std::function<void(const Item&)> feed(const Ticket& ticket, void (WatchStream::*add)(const Item&)) {
    return [ticket, add](const Item& item) {
      ticket.then([add, item](Connection& connection) {
        if (auto* stream = static_cast<WatchStream*>(connection.stream())) {
          (stream->*add)(item);
          connection.pump();
        }
      });
    };
  }

  // Subscribe first, so that a refusal is an error response instead of a stream. Updates that arrive before the stream
  // opens wait in the mailbox.
  template <class MakeStream, class Subscribe>
  static void open(const Request& request, const Ticket& ticket, const MakeStream& make_stream,
                   const Subscribe& subscribe) {
    const auto heartbeats = flag_of(request.match, "heartbeats");
    if (!heartbeats) return ticket.respond(answer_error(heartbeats.error()));
    ticket.then([ticket, make_stream, subscribe, heartbeats = *heartbeats](Connection& connection) {
      auto subscription = subscribe(feed(ticket, &WatchStream::add),
                                    heartbeats ? feed(ticket, &WatchStream::add_heartbeat) : api::Heartbeats::Sink());
      if (!subscription) return connection.respond(answer_error(subscription.error()));
      connection.stream(make_stream(), *std::move(subscription));
    });
  }

  void list(const Request& request, const Ticket& ticket) {
    const auto size = page_size_of(request.match);
    if (!size) return ticket.respond(answer_error(size.error()));
    readers.run(ticket, [this, ticket, size = *size, caller = request.caller,
                         prefix = request.match.parameter("prefix").value_or(""),
                         after = request.match.parameter("pageToken").value_or("")] {
      const auto page = service.list(caller, prefix, after, size);
      ticket.respond(page ? answer_message(wire::to_proto(*page, service.health())) : answer_error(page.error()));
    });
  }

  void barriers(const Request& request, const Ticket& ticket) {
    const auto size = page_size_of(request.match);
    if (!size) return ticket.respond(answer_error(size.error()));
    readers.run(ticket, [this, ticket, size = *size, caller = request.caller,
                         prefix = request.match.parameter("prefix").value_or(""),
                         after = request.match.parameter("pageToken").value_or("")] {
      const auto found = service.barriers(caller, prefix, after, size);
      ticket.respond(found ? answer_message(wire::to_proto(*found)) : answer_error(found.error()));
    });
  }

  void events(const Request& request, const Ticket& ticket) {
    const auto size = page_size_of(request.match);
    const auto after = number_of(request.match, "after");
    if (!size || !after) return ticket.respond(answer_error(!size ? size.error() : after.error()));
    readers.run(ticket, [this, ticket, size = *size, after = Revision{*after}, caller = request.caller,
                         name = request.match.name] {
      const auto events = service.events(caller, name, after, size);
      if (!events) return ticket.respond(answer_error(events.error()));
      v1::ListEventsResponse out;
      if (events->size() == size) {
        const auto next = service.events(caller, name, events->back().revision, 1);
        if (!next) return ticket.respond(answer_error(next.error()));
        out.set_more(!next->empty());
      }
      for (const auto& event : *events) *out.add_events() = wire::to_proto(event);
      ticket.respond(answer_message(out));
    });
  }

  void ready(const Ticket& ticket) {
    const engine::Health health = service.health();
    if (health.ready) {
      std::string text = fmt::format("ready: {}\n", ascii_excerpt(health.store, 500));
      if (health.frozen_targets > 0) {
        fmt::format_to(std::back_inserter(text), "frozen targets: {} (see the log)\n", health.frozen_targets);
      }
      if (health.resynchronising_targets > 0) {
        fmt::format_to(std::back_inserter(text),
                       "resynchronising targets: {} (the store was restored or reset; see syzygy status)\n",
                       health.resynchronising_targets);
      }
      if (!health.store_warning.empty())
        fmt::format_to(std::back_inserter(text), "warning: {}\n", health.store_warning);
      return ticket.respond(respond_with(std::move(text), kText));
    }
    Problem problem{503,
                    "NOT_READY",
                    health.why.empty() ? "The store is not responding. Check it with syzygyd store check." : health.why,
                    {},
                    Duration{1'000},
                    {}};
    if (!health.store.empty()) problem.metadata["store"] = health.store;
    ticket.respond(respond_with(problem));
  }

  void metrics(const Request& request, const Ticket& ticket) {
    const engine::Stats stats = service.stats();
    const engine::Health health = service.health();
    auto collectables = common.options.collectables;
    if (auto page = service.list_activity(request.caller, "", "", api::kPageSizeMax)) {
      collectables.push_back(backfill_metrics(*std::move(page)));
    }
    ticket.respond(respond_with(metrics_text({stats, health, common.counters, collectables, request.caller.identity}),
                                "text/plain; version=0.0.4; charset=utf-8"));
  }

  static void asset(const Ticket& ticket, std::string_view bytes, std::string_view content_type, bool page = false) {
    Response response = respond_with(std::string(bytes), content_type);
    response.headers.emplace_back("Cache-Control", "no-cache");
    response.headers.emplace_back("Referrer-Policy", "no-referrer");
    response.headers.emplace_back("Cross-Origin-Resource-Policy", "same-origin");
    if (page) {
      response.headers.emplace_back("Content-Security-Policy", kContentSecurityPolicy);
      response.headers.emplace_back("X-Frame-Options", "DENY");
    }
    ticket.respond(std::move(response));
  }

  void route(const Request& request, const Ticket& ticket) {
    if (request.refusal) return refuse_report(request, ticket);
    switch (request.match.route->operation) {
      case Operation::kListTargets:
        return list(request, ticket);
      case Operation::kGetTarget:
        return get(request, ticket);
      case Operation::kWatchTarget:
        return watch(request, ticket);
      case Operation::kWatchTargets:
        return watch_all(request, ticket);
      case Operation::kListEvents:
        return events(request, ticket);
      case Operation::kJoin:
        return submit<v1::JoinRequest, v1::JoinResponse>(request, ticket);
      case Operation::kRenew:
        return submit<v1::RenewRequest, v1::RenewResponse>(request, ticket);
      case Operation::kConfirm:
        return submit<v1::ConfirmRequest, v1::ConfirmResponse>(request, ticket);
      case Operation::kBeginStep:
        return submit<v1::BeginStepRequest, v1::BeginStepResponse>(request, ticket);
      case Operation::kProgress:
        return submit<v1::ProgressRequest, v1::ProgressResponse>(request, ticket);
      case Operation::kReport:
        return submit<v1::ReportRequest, v1::ReportResponse>(request, ticket);
      case Operation::kLeave:
        return submit<v1::LeaveRequest, v1::LeaveResponse>(request, ticket);
      case Operation::kSever:
        return submit<v1::SeverRequest, v1::SeverResponse>(request, ticket);
      case Operation::kResolve:
        return submit<v1::ResolveRequest, v1::ResolveResponse>(request, ticket);
      case Operation::kSetTarget:
        return submit<v1::SetTargetRequest, v1::SetTargetResponse>(request, ticket);
      case Operation::kVote:
        return submit<v1::VoteRequest, v1::VoteResponse>(request, ticket);
      case Operation::kAttend:
        return submit<v1::AttendRequest, v1::AttendResponse>(request, ticket);
      case Operation::kListPresences:
        return presences(request, ticket);
      case Operation::kSetGate:
        return submit<v1::SetGateRequest, v1::SetGateResponse>(request, ticket);
      case Operation::kCheckRelease:
        return check_release(request, ticket);
      case Operation::kReportActivity:
        return report_activity(request, ticket);
      case Operation::kListActivity:
        return list_activity(request, ticket);
      case Operation::kEnter:
        return barrier<v1::EnterRequest>(request, ticket);
      case Operation::kAwait:
        return barrier<v1::AwaitRequest>(request, ticket);
      case Operation::kSeverBarrier:
        return barrier<v1::SeverBarrierRequest>(request, ticket);
      case Operation::kLeaveBarrier:
        return barrier<v1::LeaveBarrierRequest>(request, ticket);
      case Operation::kListBarriers:
        return barriers(request, ticket);
      case Operation::kLive:
        return ticket.respond(respond_with("ok\n", kText));
      case Operation::kReady:
        return ready(ticket);
      case Operation::kMetrics:
        return metrics(request, ticket);
      case Operation::kOpenApi:
        return asset(ticket, assets::kOpenApi, "application/yaml");
      case Operation::kDashboard:
        return asset(ticket, assets::kDashboard, "text/html; charset=utf-8", true);
      case Operation::kDashboardScript:
        return asset(ticket, assets::kDashboardScript, "text/javascript; charset=utf-8");
      case Operation::kDashboardStyle:
        return asset(ticket, assets::kDashboardStyle, "text/css; charset=utf-8");
    }
  }
};

Handlers::Handlers(api::Service& service, Common& common) : impl_(std::make_unique<Impl>(service, common)) {}
Handlers::~Handlers() { stop(); }

void Handlers::stop() {
  impl_->parsers.join();  // first, because it may pass a request on
  impl_->readers.join();
}

void Handlers::handle(Request request, const Ticket& ticket) {
  if (request.body.size() <= kInlineBodyMax) return impl_->route(request, ticket);
  impl_->parsers.run(ticket,
                     [impl = impl_.get(), request = std::move(request), ticket] { impl->route(request, ticket); });
}

}  // namespace syzygy::http
