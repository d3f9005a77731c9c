"""What clients say to a daemon, as the dashboard's tests need it: joins, and the elected applier's side of a round."""

import hashlib
import urllib.request
import uuid
from typing import Any, Dict, List, Optional

from ..support.daemon import post_json


def step(name: str) -> Dict[str, Any]:
    return {"id": name, "stage": "STAGE_PRE_DEPLOY", "atomic": True, "content": hashlib.sha256(name.encode()).hexdigest()}


def listed(name: str, stage: str = "STAGE_POST_DEPLOY") -> Dict[str, Any]:
    """A step in a manifest or a history."""
    return {"id": name, "checksum": step(name)["content"], "stage": stage}


def new_request() -> Dict[str, Any]:
    return {"incarnation": uuid.uuid4().hex, "sequence": "1"}


class Api:
    def __init__(self, url: str, token: Optional[str] = None) -> None:
        self._url = url
        self._headers = {"Authorization": f"Bearer {token}"} if token else {}

    def post(self, path: str, body: Dict[str, Any]) -> Any:
        return post_json(self._url + path, body, self._headers)

    def join(self, target: str, party: str, steps: List[str], quorum: Dict[str, Any], **more: Any) -> Any:
        return self.post(
            f"/v1/targets/{urllib.request.quote(target, safe='')}/join",
            {
                "request": {"incarnation": f"i-{party}", "sequence": "1"},
                "party": party,
                "quorum": quorum,
                "plan": {"stage": "STAGE_PRE_DEPLOY", "steps": [step(s) for s in steps]},
                "lease": "200s",
                **more,
            },
        )

    def vote(self, target: str, party: str, release: str, drops: List[str], quorum: int, **more: Any) -> Any:
        """For a release whose migrations are these pending post-deploy steps."""
        plan = {"stage": "STAGE_POST_DEPLOY", "steps": [{**step(name), "stage": "STAGE_POST_DEPLOY"} for name in drops]}
        manifest = {"steps": [listed(name) for name in drops]}
        return self.join(
            target,
            party,
            [],
            {"parties": quorum},
            request=new_request(),
            plan=plan,
            release=release,
            manifest=manifest,
            voteFor="86400s",
            **more,
        )

    def attend(self, target: str, party: str, release: str) -> None:
        instance = hashlib.sha256(f"{party} {release}".encode()).hexdigest()[:16]
        self.post(f"/v1/targets/{target}/presences", {"party": party, "release": release, "instance": instance})

    def set_gate(self, target: str, actor: str = "Bob", reason: str = "a test", **change: Any) -> None:
        self.post(f"/v1/targets/{target}/gate", {"request": new_request(), "actor": actor, "reason": reason, **change})

    def run_alone(self, target: str, name: str, error: str = "") -> None:
        """One region applies the step, which fails if there is an `error`."""
        self.apply(target, self.join(target, "eu", [name], {"parties": 1}, request=new_request())).finish(name, error)

    def metric(self, name: str) -> float:
        with urllib.request.urlopen(urllib.request.Request(f"{self._url}/metrics", headers=self._headers), timeout=60) as response:
            return next(float(line.split()[1]) for line in response.read().decode().splitlines() if line.startswith(f"{name} "))

    def apply(self, target: str, joined: Any) -> "Run":
        return Run(self, target, joined)


class Run:
    """The elected applier's side of a round."""

    def __init__(self, api: Api, target: str, joined: Any) -> None:
        current = joined["target"]["rounds"][0]
        self._api, self._base = api, f"/v1/targets/{target}"
        self.party = current["applier"]["party"]
        self._incarnation = current["applier"]["incarnation"]
        self._common = {"roundId": joined["roundId"], "token": current["applier"]["token"]}
        self._sequence = 1

    def _request(self) -> Dict[str, Any]:
        self._sequence += 1
        return {"incarnation": self._incarnation, "sequence": str(self._sequence)}

    def confirm(self) -> None:
        body = {"request": self._request(), **self._common, "claim": "CLAIM_COMPLETE", "fenced": True, "finding": {"kind": "KIND_WHOLE"}}
        assert self._api.post(f"{self._base}/confirm", body)["verdict"] == "VERDICT_PROCEED"

    def progress(self, index: int, count: int, name: str, note: str, **more: Any) -> None:
        progress = {"stepIndex": index, "stepCount": count, "stepId": name, "note": note, **more}
        self._api.post(f"{self._base}/progress", {**self._common, "incarnation": self._incarnation, "progress": progress})

    def report(self, result: str, **more: Any) -> None:
        self._api.post(f"{self._base}/report", {"request": self._request(), **self._common, "result": result, **more})

    def finish(self, name: str, error: str = "") -> None:
        """Claims, and reports a plan of this one step, which fails if there is an `error`."""
        self.confirm()
        if error:
            self.report("RESULT_FAILED", failedStep=name, message=error, sessionEnded=True)
        else:
            self.report("RESULT_SUCCEEDED", stepsDone=1)
