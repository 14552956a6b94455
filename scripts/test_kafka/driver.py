"""Plays cases one after another, and reads the producer's topic back after each."""

import contextlib
import re
import shutil
import time
import traceback
from collections.abc import Iterator
from pathlib import Path

from host_lab.cluster import Cluster
from host_lab.distribution import Distribution
from host_lab.support import Failure

from .case import Case, expect
from .cases import OTHER_FILE, RESERVE
from .first_day import first_day
from .plan import Entry

ROW = "{:<10} {:<23} {:<28} {:<10} {:>12} {:>5} {:>16} {:>6}  {}"
HEADING = ("MODE", "CASE", "RUNBOOK", "OUTCOME", "ACKNOWLEDGED", "LOST", "S WITHOUT WRITES", "TIME", "RESULT")


def shorten_polling(runbooks: Path) -> None:
    for path in runbooks.glob("*.yaml"):
        text = path.read_text()
        if path.stem == "consumer_lag":
            text = text.replace("every: 1m", "every: 2s")
        path.write_text(re.sub(r"\bevery: (5s|10s|30s)\b", "every: 2s", text))


class Driver:
    def __init__(self, binary: Path, kafka: Distribution, runbooks: Path, scratch: Path, output: Path) -> None:
        self._binary = binary
        self._kafka = kafka
        self._runbooks = runbooks
        self._scratch = scratch
        self._output = output
        self._lab: Cluster | None = None
        output.mkdir(parents=True, exist_ok=True)
        (output / "table").write_text("")
        self._row(*HEADING)

    def _row(self, *cells: object) -> None:
        print(ROW.format(*cells), flush=True)
        with (self._output / "table").open("a") as table:
            print(ROW.format(*cells), file=table)

    def close(self) -> None:
        lab, self._lab = self._lab, None
        if lab:
            lab.close()

    def play(self, entry: Entry) -> bool:
        """Returns whether the case passed. After a failure, the journals are kept and the next case gets a new lab."""
        if self._lab and self._lab.setup != entry.setup:
            self.close()
        lab = self._lab = self._lab or Cluster(self._scratch / "lab", self._kafka, entry.setup)
        name, began = f"{entry.mode}-{entry.name}", time.time()
        case = Case(self._binary, lab, self._scratch / name, self._runbooks)
        problems: list[str] = []
        counts: tuple[object, ...] = ("-", "-", "-")
        with _noting(problems):
            if entry.play is not first_day:
                case.configure()
            entry.play(case)
        with _noting(problems):
            for disk in (disk for broker in lab.brokers for disk in lab.disks(broker)):
                for file in (OTHER_FILE, RESERVE):
                    (disk / file).unlink(missing_ok=True)
            lab.heal()
            counts = audit = lab.audit(began)
            expect("lost records", audit.lost, 0)
        result = f"FAILED: {'; '.join(problems)}" if problems else "ok"
        self._row(entry.mode, entry.name, case.runbook, case.outcome, *counts, f"{time.time() - began:.0f} s", result)
        kept = self._output / name
        shutil.rmtree(kept, ignore_errors=True)
        kept.mkdir()
        for path in filter(Path.is_file, case.directory.glob("*")):
            shutil.copy(path, kept)
        if problems:
            lab.save_logs(kept)
            self.close()
        return not problems


@contextlib.contextmanager
def _noting(problems: list[str]) -> Iterator[None]:
    try:
        yield
    except Failure as failure:
        problems.append(str(failure))
    except Exception as error:
        traceback.print_exc()
        problems.append(repr(error))
