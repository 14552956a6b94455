"""The cases: failovers with each kind of mirror, a planned switchover, and primaries that fail in other ways."""

import itertools
import re
import signal
import time
from dataclasses import replace
from datetime import timedelta

from ha_lab.sandbox import run, wait_until

from .cases import Case, RoundTrip, ids, is_fenced, sample, wait_slowly
from .clients import BY_NAME, GROUPS, InnerProducer
from .daemon import Question
from .servers import Datacenter


class Switchover(RoundTrip):
    """Moves the clients to west and back while they work."""

    def run(self) -> None:
        self.set_up()
        self.switch(self.west, "there")
        self.applications.start_stale_producer(self.west)
        self.await_writes(self.west, 100, time.time())
        on_west = self.settle(self.west)
        lost = set(self.applications.ids("acknowledged")) - ids(on_west)
        self.figures["lost"] = len(lost)
        self.check(not lost, f"west lacks {sample(lost)}")
        self.check_skipped("failover", on_west)
        self.applications.execute("resume")

        wait_slowly("Selfheal reports that the way back is ready", self.is_ready)
        self.switch(self.east, "back")
        self.await_writes(self.east, 100, time.time())
        self.audit_failback()
        self.check_passive_writes(expected=False)

        self.applications.execute("resume")
        unfence(self.west)
        self.daemon.await_notice("Clients write to west")
        self.say("a client that writes beside the mirror is reported")

    def switch(self, target: Datacenter, name: str) -> Question:
        self.daemon.start("multi_dc_switchover", "--param", f"to={target.name}")
        self.daemon.vote("approve", self.daemon.question("may_we_begin"), "ada", "vera")
        question = self.daemon.question("may_producers_stop")
        approved = self.daemon.vote("approve", question, "ada", "vera")
        self.measure_pause(target, name, approved)
        self.await_success(question, target)
        self.check(self.daemon.status()["last_switchover"]["to"] == target.name, "the status lacks the success")
        return question

    def measure_pause(self, target: Datacenter, name: str, approved: float) -> None:
        first = self.await_writes(target, 1, approved)
        times = [each.seconds for each in self.applications.events("acknowledged", "orders")]
        pauses = (later - earlier for earlier, later in itertools.pairwise(times) if approved < later <= first)
        self.figures[f"s without writes: {name}"] = round(max(pauses), 1)
        self.figures[f"s from approval to first write: {name}"] = round(first - approved, 1)


class OtherSide(Switchover):
    """Switches to west, loses it with the host of the mirror into east, fails over, and returns to west."""

    def run(self) -> None:
        self.set_up()
        question = self.switch(self.west, "switchover")
        self.applications.start_stale_producer(self.west)
        self.audit("switchover", self.west, question)
        wait_slowly("Selfheal reports that a failover from west is ready", self.is_ready)

        self.east.lose_mirror_host()
        # These orders get no copy, so the failover has a loss to report.
        self.await_writes(self.west, 40, time.time())
        self.west.cut_off(except_applications=False)
        self.say("west is lost, with the host of the mirror into east")
        question = self.daemon.question("may_it_start")
        self.daemon.vote("approve", question, "ada")
        self.daemon.await_notice("cannot reach the mirror into east")
        run(self.binary, "confirm", question.run, "--as", "cleo")
        question = self.daemon.question("ask_cto")
        self.measure_pause(self.east, "failover", self.daemon.vote("approve", question, "cleo"))
        self.await_success(question, self.east)
        told = re.findall(r"(\d+) (?:records? \w+ known to be missing|more were written)", question.text)
        self.figures["failover: told known + estimated"] = " + ".join(told)
        self.check(told, f"the question gave no loss: {question.text}")
        self.check("east has no copy" in str(self.daemon.status()["notes"]), "the status omits that east has no copy")
        for datacenter in self.site.datacenters:
            datacenter.reconnect()
        on_west = self.auditor.records(self.west)
        self.left_behind = ids(on_west) - ids(self.auditor.records(self.east))
        self.audit("failover", self.east, question)
        self.check_uncopied(on_west)

        wait_slowly("the groups' sessions on west have expired", lambda: not self.auditor.has_members(self.west))
        self.audit("return", self.west, self.switch(self.west, "return"))
        acknowledgements = sorted(self.applications.events("acknowledged"))
        writers = [name for name, _ in itertools.groupby(event.words[1] for event in acknowledgements)]
        self.check(writers == ["east", "west", "east", "west"], f"writes were accepted in turn by {writers[:8]}")
        for group in GROUPS:
            aborted = set(self.applications.ids("aborted")) & set(self.applications.ids("read", group))
            self.check(not aborted, f"{group} has read aborted {sample(aborted)}")
        self.check_passive_writes(expected=False)
        self.check_advice()

    def check_advice(self) -> None:
        """Checks that no message misleads, and that only records which consumers do not read are to be exported."""
        self.daemon.await_notice("close-uncopied west")
        notices = "\n".join(self.daemon.notices())
        self.check(("To export" in notices) == self.case.is_identity, "the advice does not fit the mirror's policy")
        for group in [] if self.case.is_identity else GROUPS:
            unread = self.left_behind - set(self.applications.ids("read", group))
            self.check(not unread, f"against the advice, {group} has not read {sample(unread)}")
        for words in ("left down", "tolerated", "no offset sync"):
            self.check(words not in notices, f"a message says '{words}'")

    def audit(self, move: str, active: Datacenter, question: Question) -> None:
        """Compares the clients' logs with the active cluster, and with what the approvers were told."""
        records = self.settle(active)
        lost = set(self.applications.ids("acknowledged")) - ids(records)
        self.figures[f"{move}: lost"] = len(lost)
        self.check(lost <= self.left_behind if move == "failover" else not lost, f"{active.name} lacks {sample(lost)}")
        self.check_skipped(move, records)
        self.check_names_groups(question)
        told = re.search(rf"{BY_NAME} (\d+)(?: \(you accept up to (\d+)\))?", question.text)
        self.figures[f"{move}: told skipped, bound"] = f"{told[1]}, {told[2] or '-'}" if told else "none"
        acknowledged = set(self.applications.ids("acknowledged"))
        unread = [len(acknowledged - set(self.applications.ids("read", group))) for group in GROUPS]
        self.figures[f"{move}: unread, with the lost"] = " / ".join(map(str, unread))
        if move != "failover":
            skipped = ids(records) - self.left_behind - set(self.applications.ids("read", BY_NAME))
            bound = int(told[2] or 0) if told else 0
            self.check(len(skipped) <= bound, f"{BY_NAME} has skipped {sample(skipped)}, but {bound} were accepted")
        self.applications.execute("resume")
        self.await_writes(active, 100, time.time())


class HungThenUnfenced(RoundTrip):
    """The primary hangs with its ports open, and its fence is lost after it has recovered."""

    def run(self) -> None:
        self.set_up()
        self.east.brokers[1].send_signal(signal.SIGSTOP)
        self.daemon.await_notice("east cannot be measured, although its port is open")
        self.daemon.start("multi_dc_failover")
        self.fail_over()
        self.east.brokers[1].send_signal(signal.SIGCONT)
        self.daemon.await_notice("east is reachable again")
        self.await_writes(self.west, 200, time.time())
        behind_fence = self.applications.writes("stale-east", self.east, self.await_writes(self.west, 1, 0))
        self.check(not behind_fence, f"east took {len(behind_fence)} writes on its second listener")

        pages, lost_fence = len(self.daemon.notices()), time.time()
        unfence(self.east)
        wait_slowly("the page", lambda: any("Clients write to east" in each for each in self.daemon.notices()[pages:]))
        self.figures["s from lost fence to page"] = round(time.time() - lost_fence)
        self.daemon.start("failover_fence", "--param", "action=fence", "--param", "datacenter=east")
        wait_slowly("east is fenced again", lambda: is_fenced(self.east))
        self.audit_failover()


class InnerWriter(RoundTrip):
    """A producer inside the isolated datacenter keeps writing. Once the link is back, the operator obeys the pages."""

    def run(self) -> None:
        self.set_up()
        self.inner = InnerProducer(self.east)
        wait_until("east accepts the inner producer's orders", lambda: self.inner.times("acknowledged"))
        self.isolate_east()
        self.check_countdown()
        self.fail_over()
        self.stop_inner_writes()
        self.audit_failover()
        opened = self.daemon.overview()
        self.check("must stay fenced" in opened, f"the failover has left no problem open: {opened}")

        self.fail_back()
        reopened = time.time()
        wait_until("east accepts the inner producer again", lambda: self.inner.times("acknowledged", reopened))
        self.inner.pause()
        self.audit_failback()
        self.check_closed()
        for text in [opened, *(page.message for page in self.daemon.pages())]:
            harm = re.search(r"out of service|Left behind|mirror.* is stopped|Nothing is healing", text)
            self.check(not harm, f"a message misleads: {text}")

    def check_countdown(self) -> None:
        """Checks that a page has announced the first question, with the right time."""
        question = self.daemon.await_page("may_it_start")
        earlier = " ".join(page.message for page in self.daemon.pages() if page.time < question.time)
        told = re.search(r"approval for 'multi_dc_failover' will be asked at (\S+) UTC", earlier)
        near = [f"{question.time + timedelta(seconds=offset):%T}" for offset in range(-15, 16)]
        self.check(told and told[1] in near, f"no page announced the question of {question.time:%T}: {earlier}")

    def stop_inner_writes(self) -> None:
        isolated = time.time()
        wait_until("the isolated east still takes writes", lambda: self.inner.times("acknowledged", isolated))
        returned = time.time()
        self.east.reconnect()
        self.say("the link is back")
        page = self.daemon.await_page("Clients write to east, although west is active")
        self.figures["s from return to page"] = round(time.time() - returned, 1)
        self.check(page.severity == "critical", f"the page about two writers has the severity {page.severity}")
        run_id = self.daemon.follow(page).split()[0]
        fenced = time.time()
        output = run(self.binary, "show", run_id)
        self.check("It took no write" in output, f"the fence was reported without a measurement: {output}")
        wait_until("the inner producer fails twice more", lambda: len(self.inner.times("error", fenced)) >= 2)
        last = self.inner.times("acknowledged")[-1]
        self.check(last < fenced, "east took a write after it was reported as fenced")
        first = self.await_writes(self.west, 1, 0)
        self.figures["s with two writers"] = round(last - first, 1)
        self.figures["s with two writers after the return"] = round(last - returned, 1)
        self.figures["inner writes beside west"] = len(self.inner.times("acknowledged", first))
        self.figures["inner writes after the return"] = len(self.inner.times("acknowledged", returned))
        self.say("the offered command has stopped the inner producer")

    def check_closed(self) -> None:
        """Checks that only the records without a copy still need the operator, who closes them as the page says."""
        page = self.daemon.await_page("close-uncopied east")
        wait_slowly("the failback has closed the other problems", lambda: "1 open problem" in self.daemon.overview())
        self.daemon.follow(page)
        wait_slowly("no problem is open", lambda: "No open problems" in self.daemon.overview())


class Rebuilt(RoundTrip):
    """The primary loses its disks, and returns as a new cluster with empty topics."""

    def repair(self) -> None:
        self.east.lose_disks()
        super().repair()
        if self.case.uses_connect:
            self.site.rebuild_connect(self.east)
        for topic in ("orders", "idle"):
            self.auditor.execute("create", self.east.servers, topic, 2)
        self.auditor.execute("grant", self.east.servers, "orders")

    def audit_failover(self) -> None:
        on_west = self.settle(self.west)
        self.destroyed = set(self.applications.ids("acknowledged")) - ids(on_west)
        self.figures["lost"] = len(self.destroyed)
        self.check_skipped("failover", on_west)
        notes = " ".join(self.daemon.status()["notes"])
        self.check("Topics that east has lost: orders" in notes, f"the status does not name the lost topic: {notes}")
        self.check("Every record" not in notes, f"the status claims that nothing was lost: {notes}")
        self.applications.execute("resume")
        self.await_writes(self.west, 100, time.time())


def unfence(datacenter: Datacenter) -> None:
    """Removes a fence, as a reboot of the router does."""
    run("nft", "delete", "table", "inet", f"selfheal_fence_{datacenter.name}")


OTHER_SIDE = Case(True, False, "cut", has_transactions=True, uses_tls=True, brokers=2, stale_after="30s")
CASES: dict[str, tuple[type[RoundTrip], Case]] = {
    "default-dedicated": (RoundTrip, Case(False, False, "kill", stops_west_broker=True)),
    # The failed task leaves more records behind than on_call may give up, although heartbeats flow.
    "identity-dedicated": (RoundTrip, Case(True, False, "cut", fails_task=True, tolerated_loss=200)),
    "default-connect": (RoundTrip, Case(False, True, "partition", has_transactions=True, rolls_back_first=True)),
    "identity-connect": (
        RoundTrip,
        Case(True, True, "partition", has_transactions=True, tolerated_loss=20_000, gate="ask_on_call"),
    ),
    "switchover": (Switchover, Case(True, False, "none", is_secured=True)),
    "other-side": (OtherSide, OTHER_SIDE),
    "other-side-default": (OtherSide, replace(OTHER_SIDE, is_identity=False)),
    # The loss is tolerated, but only the role cto may overrule the witnesses.
    "hung-unfenced": (HungThenUnfenced, Case(True, False, "hang", tolerated_loss=20_000, is_secured=True)),
    # The threshold leaves time for a page while the trigger is pending.
    "inner-writer": (InnerWriter, Case(True, False, "cut", is_secured=True, detection_seconds=45, fences_brokers=True)),
    "rebuilt": (Rebuilt, Case(True, False, "kill", is_secured=True)),
    "rebuilt-connect": (Rebuilt, Case(True, True, "kill", is_secured=True)),
}
