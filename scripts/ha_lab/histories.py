"""Runs random histories of alerts, votes and faults in one lab, and checks each."""

import json
import random
import time
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .checker import check_recovery
from .faults import KINDS, Fault
from .instances import Json
from .lab import Lab, Settings
from .sandbox import require, wait_until
from .workload import Workload

ALERTS = 5
# The alerts of a history arrive within this many seconds, and its faults begin within the first half.
SPAN = 4


def run_history(lab: Lab, name: str, kinds: Sequence[str], dice: random.Random) -> Json:
    """Injects these faults while alerts arrive, checks the result, and returns its description and counts."""
    before = totals(lab)
    faults = [Fault(lab, kind, random.Random(dice.random()), is_alone=len(kinds) == 1) for kind in kinds]
    workload = Workload(lab, dice)
    lab.note(f"history {name}: {', '.join(kinds)}")
    try:
        for number in range(ALERTS):
            workload.add(f"{name}-{number}", delay=number * SPAN / ALERTS * dice.uniform(0.7, 1.2))
        with ThreadPoolExecutor() as pool:
            for injection in [pool.submit(fault.inject, dice.uniform(0.1, SPAN / 2)) for fault in faults]:
                injection.result()
        if "lossy-promotion" in kinds:
            thaw(lab)
            workload.repeat()
        check_recovery(lab, workload)
    finally:
        workload.stop()
    require(not lab.is_frozen(lab.leader()), "the daemons are frozen")
    counts = totals(lab) - before
    counts.update(alerts=ALERTS, votes=sum(len(incident.votes) for incident in workload.incidents))
    return {"faults": [fault.description for fault in faults], "kinds": list(kinds), "counts": counts}


def totals(lab: Lab) -> Counter[str]:
    fenced = sum(host.fenced_requests() for host in lab.hosts)
    return Counter({"commands": len(lab.ledger()), "elections": len(lab.elections()), "fenced requests": fenced})


def thaw(lab: Lab) -> None:
    """Acts as the operator after a promotion that may have lost commits."""
    wait_until("the daemons freeze after the promotion", lambda: lab.is_frozen(lab.leader()))
    lab.note("thaw")

    def unfreeze() -> bool:
        lab.api(lab.leader(), "/unfreeze", {})
        return lab.is_frozen(lab.leader()) is False

    wait_until("the freeze is lifted", unfreeze)


def choose_kinds(seed: int, number: int, dice: random.Random) -> list[str]:
    """Chooses one to three kinds of fault. The first follows a cycle, so that a few histories cover many kinds."""
    cycle = random.Random(seed).sample(sorted(KINDS), len(KINDS))
    kinds = [cycle[number % len(cycle)]]
    # A history with a lossy promotion cannot reveal a lost alert or vote, so that kind is never added.
    return kinds + dice.choices(sorted(set(KINDS) - {"lossy-promotion"}), k=dice.randint(0, 2))


class Results:
    """The histories that have passed, in a file from which an interrupted series continues."""

    def __init__(self, path: Path, seed: int | None) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
        self.path = path
        # The last part is empty, or a line that an interruption has cut.
        lines = path.read_text().split("\n")[:-1]
        kept: list[Json] = [json.loads(line) for line in lines]
        self.seed: int = seed if seed is not None else kept[0]["seed"] if kept else int(time.time())
        self.passed = {result["number"]: result for result in kept if result["seed"] == self.seed}
        path.write_text("".join(json.dumps(result) + "\n" for result in self.passed.values()))

    def add(self, number: int, result: Json) -> None:
        self.passed[number] = {"seed": self.seed, "number": number, **result}
        with self.path.open("a") as file:
            file.write(json.dumps(self.passed[number]) + "\n")

    def summary(self) -> str:
        counts: Counter[str] = sum((Counter(result["counts"]) for result in self.passed.values()), Counter())
        kinds = Counter(kind for result in self.passed.values() for kind in result["kinds"])
        return (
            f"{len(self.passed)} histories: {', '.join(f'{count} {name}' for name, count in sorted(counts.items()))}\n"
            f"faults: {', '.join(f'{count} {name}' for name, count in sorted(kinds.items()))}"
        )


def run_histories(lab: Lab, numbers: range, backend: str | None, results: Results) -> None:
    """Runs the histories that have not passed yet. Without a backend, the odd ones use PostgreSQL's lease."""
    print(f"seed {results.seed}")
    backends = {number: backend or ("postgres" if number % 2 else "etcd") for number in numbers}
    # Grouping by backend means that the daemons are reconfigured only once.
    for number in sorted(set(numbers) - set(results.passed), key=lambda number: (backends[number] == "etcd", number)):
        if not lab.tokens or lab.settings.backend != backends[number]:
            lab.start(Settings(backend=backends[number]))
            lab.sign_in()
        dice = random.Random(f"{results.seed} {number}")
        kinds = choose_kinds(results.seed, number, dice)
        print(f"{number:3} {backends[number]:8} ", end="", flush=True)
        began = time.monotonic()
        result = run_history(lab, f"h{number}", kinds, dice)
        print(f"{time.monotonic() - began:4.0f} s  {'; '.join(result['faults'])}")
        results.add(number, result)
    print(results.summary())
    results.path.replace(results.path.with_name("last.jsonl"))
