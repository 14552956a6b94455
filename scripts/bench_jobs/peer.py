"""Runs durable steps in a workflow library, and prints their seconds without the library's start-up.

peer.py dbos URL STEPS [empty]      each step runs `true`, or with `empty` does nothing
peer.py temporal ADDRESS STEPS
"""

import asyncio
import importlib
import subprocess
import sys
import time
import uuid
from datetime import timedelta

WARM_UP = 3


def command() -> None:
    if "empty" not in sys.argv:
        subprocess.run(["true"], check=True)


def with_dbos(url: str, steps: int) -> float:
    dbos = importlib.import_module("dbos").DBOS
    dbos(config={"name": "bench", "system_database_url": url, "log_level": "ERROR"})
    step = dbos.step()(command)

    def job(count: int) -> None:
        for _ in range(count):
            step()

    workflow = dbos.workflow()(job)
    dbos.launch()
    workflow(WARM_UP)
    began = time.monotonic()
    workflow(steps)
    seconds = time.monotonic() - began
    dbos.destroy()
    return seconds


async def activity() -> None:
    command()


class Job:
    async def run(self, count: int) -> None:
        workflow = importlib.import_module("temporalio.workflow")
        for _ in range(count):
            await workflow.execute_activity(activity, start_to_close_timeout=timedelta(seconds=10))


async def with_temporal(address: str, steps: int) -> float:
    activities, clients, workers, workflows = (
        importlib.import_module(f"temporalio.{name}") for name in ("activity", "client", "worker", "workflow")
    )
    activities.defn(activity)
    workflows.run(Job.run)
    workflows.defn(sandboxed=False)(Job)
    client = await clients.Client.connect(address)
    async with workers.Worker(client, task_queue="bench", workflows=[Job], activities=[activity]):
        for count in (WARM_UP, steps):
            began = time.monotonic()
            await client.execute_workflow(Job.run, count, id=str(uuid.uuid4()), task_queue="bench")
        return time.monotonic() - began


if __name__ == "__main__":
    name, place, total = sys.argv[1], sys.argv[2], int(sys.argv[3])
    print(with_dbos(place, total) if name == "dbos" else asyncio.run(with_temporal(place, total)))
