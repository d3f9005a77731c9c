// session_impl.h - the state of a session, shared by the caller's loop (session.cpp), the applier's calls
// (session_run.cpp), and the threads that renew, watch and send progress (session_threads.cpp).
//
// A member belongs to the caller's thread alone, or to all, under mutex_; each says which. No lock is held during a
// call to the daemon.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/backoff.h"
#include "client/cpp/client_impl.h"
#include "client/cpp/session.h"
#include "client/cpp/waker.h"

namespace syzygy {

inline constexpr Duration kRenewDefault{5'000};  // until the daemon has sent an interval

class Session::Impl {
 public:
  Impl(std::shared_ptr<Client> client, SessionOptions options, const StopSource* stop);
  ~Impl();

  std::optional<Happening> next(BootTime until);
  Result<v1::ConfirmResponse> confirm(const Claimed& claimed, BootTime until);
  Result<v1::BeginStepResponse> begin_step(const StepStart& step, BootTime until);
  void progress(v1::StepProgress step);
  MustStop must_stop() const;
  Result<v1::ReportResponse> report(const RunResult& result, BootTime until);
  Result<v1::LeaveResponse> leave(std::string reason, bool session_ended, std::optional<v1::Finding> finding);
  void close();

  int fd() const { return epoll_; }
  std::shared_ptr<const v1::Target> view() const {
    const std::lock_guard lock(mutex_);
    return view_;
  }
  const IncarnationId& incarnation() const { return options_.incarnation; }
  BootTime deadline() const { return deadline_; }
  BootTime lease_until() const {
    const std::lock_guard lock(mutex_);
    return lease_until_;
  }

 private:
  using Ending = happening::Ending;
  using View = happening::View;

  // Where the caller's thread is.
  enum class Phase {
    kRead,    // read what is pending, then join
    kJoin,    // a join is on its way
    kMember,  // joined: the view decides
    kLook,    // verifying a reported success in the caller's database
    kLeft,    // left by the caller: only an outcome is still of interest
  };

  // -- the caller's thread
  std::optional<Happening> turn();
  bool note_lost_contact(const Error& why);
  std::optional<Happening> tell_news();
  std::optional<Happening> read_and_prepare();
  BootTime join_until() const;
  std::optional<Happening> go_on_joining();
  std::optional<Happening> joined(const v1::JoinResponse& response, BootTime sent_at);
  std::optional<Happening> join_failed(Failed why);
  std::optional<Happening> decide();
  std::optional<Happening> follow(const View& view, const moves::Wait&);
  std::optional<Happening> follow(const View& view, const moves::Claim& claim);
  std::optional<Happening> follow(const View& view, const moves::Finish& finish);
  std::optional<Happening> follow(const View& view, const moves::Rejoin& rejoin);
  std::optional<Happening> follow(const View& view, const moves::Stop& stop);
  std::optional<Happening> reread();
  Happening stop_waiting(int signal);
  Happening deadline_reached(const View& view, std::optional<Error> contact = std::nullopt);
  // Ends the session with a round's reported result. A success is verified first.
  std::optional<Happening> told(Ending ending, const View& view, const RoundId& round, std::string warning = {});
  std::optional<Happening> look();
  std::optional<Happening> lacking(const Arrival& arrival);
  bool has_to_look(const View& view, const RoundId& round) const;
  Happening finish(Ending ending, const View& view, const RoundId& round, std::string warning = {});
  bool say_goodbye(const std::string& reason);  // true: the daemon knows
  bool cancel_join();
  void end_membership();
  void join_again();
  // With nothing pending the daemon need not hear of the join, unless it is a vote, which must replace the last one.
  [[nodiscard]] bool may_go_unheard() const { return !pending_.plan && options_.vote_for.count() == 0; }
  void change_prefix(std::optional<v1::Plan> prefix);
  std::optional<Happening> succeeded(Ending ending, const View& view, const RoundId& round, std::string warning);
  [[nodiscard]] BootTime join_deadline() const { return std::max(deadline_, may_rejoin_until_); }
  v1::RequestId next_request();
  BootTime due() const;  // when the caller's thread has something to do by itself
  bool busy() const {    // claiming or running, so the timeout is suspended
    const std::lock_guard lock(mutex_);
    return self_.running != Token{};
  }
  bool stop_wanted() const { return stop_ != nullptr && stop_->signal() != 0; }

  // -- any thread
  void merge(const v1::Target& target, const google::protobuf::RepeatedPtrField<v1::Event>* events, bool gap);
  void set_lease(BootTime sent_at, const google::protobuf::Duration& left,
                 const google::protobuf::Duration* renew_after);
  void set_contact(std::optional<Error> Impl::* which, const Error* lost);
  bool lease_is_over() const;  // REQUIRES: mutex_ held
  void end_run();              // REQUIRES: mutex_ held
  // What this process saw of the target last. REQUIRES: mutex_ held.
  std::optional<v1::Memory> memory(bool with_round) const;
  void remember();  // view_ as it is now. REQUIRES: mutex_ held

  // -- threads
  void start_threads();
  void end_threads();
  void keep_lease();
  void keep_watch(v1::WatchTargetRequest from);
  void send_progress();
  void await_lease(BootTime until);
  template <class Response>
  void await_flight(Flight<Response>& flight);

  Link& link() const { return client_->impl_->link; }

  const std::shared_ptr<Client> client_;
  SessionOptions options_;
  const StopSource* const stop_;
  const std::shared_ptr<Waker> waker_ = std::make_shared<Waker>();  // of the caller's thread
  int epoll_ = -1;
  const BootTime began_;
  const BootTime deadline_;

  // -- of the caller's thread alone
  Phase phase_ = Phase::kRead;
  ReadCause cause_ = ReadCause::kFirst;
  std::optional<Happening> last_;
  std::deque<Happening> queue_;
  std::uint64_t sequence_ = 0;
  bool ever_joined_ = false;
  bool stop_told_ = false;
  bool closed_ = false;
  bool left_told_ = false;    // the daemon received leave()
  bool report_lost_ = false;  // a run's report was not delivered, so close() must not leave in its place
  std::optional<std::uint64_t> to_acknowledge_;
  Pending pending_;
  std::optional<v1::Plan> prefix_;  // set while `pending_` has only these first steps of what is pending
  BootTime may_rejoin_until_{};     // around a prefix, one more join is allowed even after the deadline
  v1::JoinRequest join_;
  std::shared_ptr<Flight<v1::JoinResponse>> join_flight_;
  BootTime join_began_{};  // connect timeout counts from here
  BootTime join_at_{};     // not tried again before
  std::size_t joins_in_round_ = 0;
  int join_timeout_factor_ = 1;
  bool join_token_refreshed_ = false;
  Backoff join_backoff_;
  Backoff rejoin_backoff_;
  BootTime joined_at_{};
  BootTime reread_at_ = BootTime::max();
  BootTime reread_last_{};
  bool may_have_left_ = false;  // a leave was not answered, and only a join brings back a voter that has left
  struct Told {
    Ending ending = Ending::kApplied;
    View view;
    RoundId round;
    std::string warning;
  };
  Told told_;  // in kLook
  bool left_before_look_ = false;
  BootTime look_at_{};
  BootTime look_until_{};
  Backoff look_backoff_{Duration{50}, Duration{1'000}};
  RoundId looked_after_;  // the newest success after which something was missing here
  bool behind_ = false;   // that database is a standby, so this process cannot apply
  View decided_;          // the view that decide() saw last, or the one that the join was answered with
  std::vector<std::string> diverged_told_;
  bool severed_told_ = false;
  Token token_lost_told_;
  Token lease_over_told_;
  bool contact_told_lost_ = false;
  bool store_told_lost_ = false;

  // -- shared
  mutable std::mutex mutex_;
  Self self_;
  bool confirmed_ = false;  // the running token's claim was answered PROCEED
  bool member_ = false;     // renewals make sense
  View view_;
  bool fresh_ = false;           // view_ has not been returned to the caller yet
  View remembered_;              // the newest view of the store epoch that got furthest
  std::string own_round_;        // that it was in last
  std::string applier_of_;       // the round of:
  v1::Applier applier_;          // the last that it saw run there
  bool memory_refused_ = false;  // the daemon did not know this process, so the full memory is sent
  std::vector<v1::Event> events_;
  // Divergences since decide() last ran, by round. The other party may leave before decide() sees it in a view.
  std::map<std::string, std::vector<v1::Divergence>> diverged_heard_;
  bool gap_ = false;
  std::map<std::string, std::string> dissolved_why_;  // by round
  BootTime lease_sent_{};
  BootTime lease_until_{};
  BootTime lease_end_told_{};                  // the lease_until_ at whose end the caller was woken
  Duration lease_length_ = 3 * kRenewDefault;  // of the last answer
  Duration renew_after_ = kRenewDefault;
  bool unknown_to_daemon_ = false;  // a renewal was refused: the daemon does not know this incarnation
  bool token_refused_ = false;      // a renewal said that the running token is not held any more
  bool severed_ = false;            // according to the reply to a progress call
  std::optional<Error> renew_lost_;
  std::optional<Error> watch_lost_;
  std::optional<v1::StepProgress> progress_;

  StopSource ending_;
  const std::shared_ptr<Waker> lease_waker_ = std::make_shared<Waker>();
  const std::shared_ptr<Waker> progress_waker_ = std::make_shared<Waker>();
  std::thread lease_thread_;
  std::thread watch_thread_;
  std::thread progress_thread_;
};

}  // namespace syzygy
