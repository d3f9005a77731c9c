// party DAEMON TARGET PARTY: joins a round of two, prints its members until both have joined, and leaves.
//
// The three calls come straight from the API (syzygy/v1/syzygy.proto) and work in any language. A program that applies
// migrations should use syzygy::Session, which handles leases, elections and lost connections.
#include <syzygy/client.h>

#include <iostream>

namespace {

int give_up(const syzygy::Error& error) {
  std::cerr << error.reason << ": " << error.message << '\n';
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) return std::cerr << "usage: party HOST:PORT TARGET PARTY\n", 2;
  auto endpoints = syzygy::parse_endpoints(argv[1]);
  if (!endpoints) return give_up(endpoints.error());
  syzygy::ClientOptions options;
  options.endpoints = *endpoints;
  auto client = syzygy::Client::open(options);
  if (!client) return give_up(client.error());
  const syzygy::Bound bound{.until = syzygy::plus(syzygy::BootClock::now(), std::chrono::minutes(1))};

  syzygy::v1::JoinRequest join;
  *join.mutable_request() =
      syzygy::fresh_request();  // keep the incarnation for the whole process, and increment the sequence
  join.set_target(argv[2]);
  join.set_party(argv[3]);
  join.mutable_quorum()->set_parties(2);
  join.set_voter_only(true);  // never elected as the applier
  auto* step = join.mutable_plan()->add_steps();
  join.mutable_plan()->set_stage(syzygy::v1::STAGE_ALL);
  step->set_id("0001_example");
  step->set_direction(syzygy::v1::DIRECTION_UP);
  step->set_stage(syzygy::v1::STAGE_PRE_DEPLOY);
  step->set_content(std::string(64, '0'));
  const auto joined = (*client)->join(join, bound);
  if (!joined) return give_up(joined.error());

  syzygy::v1::WatchTargetRequest watch;  // starts at the state that the join returned
  watch.set_target(argv[2]);
  watch.set_epoch(joined->target().epoch());
  watch.set_revision(joined->target().revision() - 1);
  const auto told = [&](const syzygy::v1::WatchTargetResponse& change) {
    for (const auto& round : change.target().rounds()) {
      if (round.id() != joined->round_id()) continue;
      for (const auto& member : round.members()) std::cout << member.party() << ' ';
      std::cout << "came" << std::endl;
      return round.members_size() < 2;  // a member that has left is still listed
    }
    return true;
  };
  if (const auto watched = (*client)->watch_target(watch, told, bound); !watched) return give_up(watched.error());

  syzygy::v1::LeaveRequest leave;
  *leave.mutable_request() = join.request();
  leave.mutable_request()->set_sequence(join.request().sequence() + 1);
  leave.set_target(argv[2]);
  leave.set_reason("the example is over");
  if (const auto left = (*client)->leave(leave, bound); !left) return give_up(left.error());
  std::cout << "left" << std::endl;
  return 0;
}
