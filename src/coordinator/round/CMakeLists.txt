# Pure: no I/O, threads, clock, randomness or logging.
syzygy_library(syzygy_round
  applying.cpp ballots.cpp barrier.cpp barrier_codec.cpp binding.cpp codec.cpp compatibility.cpp draft.cpp election.cpp gate.cpp
  gate_settings.cpp history.cpp invariants.cpp joining.cpp learning.cpp leases.cpp leaving.cpp operator.cpp last_outcome.cpp presence.cpp releases.cpp resync.cpp step.cpp
  support.cpp view.cpp voting.cpp annex.cpp archive.cpp beginning.cpp step_state.cpp display_state.cpp deployments.cpp
  failures.cpp quorum_times.cpp reused_names.cpp vote_terms.cpp deployers.cpp deferrals.cpp expiry.cpp pause.cpp declarations.cpp)
target_link_libraries(syzygy_round PUBLIC syzygy_base)
