"""party.py HOST:PORT TARGET PARTY: joins a round of two, prints the members until both have joined, and leaves.

It needs only the proto file, like a client in any language. Run this in a copy of this folder, with PROTO set to the original's parent:

    pip install grpcio-tools
    python -m grpc_tools.protoc -I "$PROTO" --python_out=. --grpc_python_out=. syzygy/v1/syzygy.proto
    touch syzygy/__init__.py
"""

import sys
import threading
import uuid

import grpc
from syzygy.v1 import syzygy_pb2 as api
from syzygy.v1.syzygy_pb2_grpc import CoordinatorStub

PATIENCE = 60  # seconds


def take_part(daemon: CoordinatorStub, target: str, party: str) -> None:
    # One for each process. A request that is sent again with the same sequence is carried out once.
    incarnation = uuid.uuid4().hex
    step = api.Step(id="0001_example", direction=api.DIRECTION_UP, stage=api.STAGE_PRE_DEPLOY, content="0" * 64)
    join = api.JoinRequest(
        request=api.RequestId(incarnation=incarnation, sequence=1),
        target=target,
        party=party,
        plan=api.Plan(stage=api.STAGE_ALL, steps=[step]),
        quorum=api.Quorum(parties=2),
        voter_only=True,  # it counts, and nobody elects it
    )
    joined = daemon.Join(join, timeout=PATIENCE)
    if joined.verdict != api.VERDICT_WAIT:
        sys.exit(f"there is nothing to wait for: {api.Verdict.Name(joined.verdict)}")

    over = threading.Event()

    def renew() -> None:
        """Who falls silent is not counted any more."""
        while not over.wait(joined.renew_after.ToTimedelta().total_seconds()):
            daemon.Renew(api.RenewRequest(target=target, incarnation=incarnation), timeout=PATIENCE)

    heartbeat = threading.Thread(target=renew, daemon=True)
    heartbeat.start()

    # The present state comes first, so nothing is missed between the join and the watch.
    changes = daemon.WatchTarget(api.WatchTargetRequest(target=target), timeout=PATIENCE)
    for change in changes:
        came = [member.party for found in change.target.rounds if found.id == joined.round_id for member in found.members]
        print(*came, "came", flush=True)
        if len(came) >= 2:  # one that has left again is still listed
            break
    changes.cancel()
    over.set()
    heartbeat.join()

    leave = api.LeaveRequest(request=api.RequestId(incarnation=incarnation, sequence=2), target=target, reason="the example is over")
    daemon.Leave(leave, timeout=PATIENCE)
    print("left")


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    with grpc.insecure_channel(sys.argv[1]) as channel:
        try:
            take_part(CoordinatorStub(channel), sys.argv[2], sys.argv[3])
        except grpc.RpcError as error:
            sys.exit(f"{error.code().name}: {error.details()}")
