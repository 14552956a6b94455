"""Writes the newest result of each fault as Markdown tables, with the counts and the goals."""

from collections import Counter

from host_lab.setup import MODES

from . import schedule
from .fault import Fault
from .result import Result

Attempts = dict[tuple[str, str], list[Result]]

MODE_NAMES = {"combined": "combined nodes", "kraft": "dedicated controllers", "zookeeper": "ZooKeeper"}
COLUMNS = ("Fault", "Curable", "Result", "Start", "Page", "Heal", "No writes", "Worst partition", "Lost")


def _figure(number: int | None) -> str:
    return "-" if number is None else str(number)


def _cells(fault: type[Fault], result: Result) -> list[str]:
    return [
        fault.title() + (" (overlapping)" if fault.overlaps else ""),
        "yes" if fault.is_curable else "partly" if fault.is_partly_curable else "no",
        result.verdict,
        ", ".join(map(_figure, result.seconds_to_start)) or "-",
        _figure(result.seconds_to_page),
        _figure(result.seconds_to_heal),
        _figure(result.seconds_without_writes),
        _figure(result.seconds_without_writes_on_worst_partition),
        str(result.records_lost),
    ]


def progress(result: Result) -> str:
    cells = _cells(schedule.FAULTS[result.fault], result)
    figures = "; ".join(f"{name.lower()} {value}" for name, value in zip(COLUMNS[3:], cells[3:], strict=True))
    line = f"{result.mode} {result.fault}: {result.verdict}; {figures}; took {result.seconds_in_all} s"
    return "\n    ".join([line, *result.complaints, *(f"cost: {each}" for each in result.costs)])


def _table(mode: str, attempts: Attempts) -> list[str]:
    night = schedule.night(mode)
    rows = [[*COLUMNS, "Attempts", "Binary"], ["---"] * 3 + ["--:"] * 7 + ["---"]]
    for fault in dict.fromkeys([*night, *schedule.FAULTS.values()]):
        if results := attempts.get((mode, fault.name)):
            rows.append([*_cells(fault, results[-1]), str(len(results)), results[-1].binary])
    versions = sorted({results[-1].kafka for (each, _), results in attempts.items() if each == mode})
    lines = [f"## Kafka {', '.join(versions)} with {MODE_NAMES[mode]}", "", *(f"| {' | '.join(r)} |" for r in rows), ""]
    missing = [fault.name for fault in night if (mode, fault.name) not in attempts]
    if missing and any(results[-1].part for (each, _), results in attempts.items() if each == mode):
        lines += [f"Not played: {', '.join(missing)}.", ""]
    return lines


def _goals(results: list[Result]) -> list[str]:
    verdicts = Counter(each.verdict for each in results)
    woken = sum(each.verdict == "alone" and each.seconds_to_page is not None for each in results)
    curable = [each for each in results if schedule.FAULTS[each.fault].is_curable]
    cured = sum(each.verdict == "alone" for each in curable)
    lost = sum(each.records_lost_without_approval for each in results)
    changes = sum(len(each.wrong_changes) for each in results)
    outages = sum(len(each.unpaged_outages) for each in results)
    written = sum(each.records_acknowledged for each in results)
    goals = [
        ("No record lost without an approval", f"{lost} of {written:,}", lost == 0),
        ("No change to a healthy or held node", str(changes), changes == 0),
        ("No outage of writes unpaged for two minutes", str(outages), outages == 0),
        ("Nine in ten curable faults healed alone", f"{cured} of {len(curable)}", cured * 10 >= len(curable) * 9),
    ]
    counts = ", ".join(f"{count} {verdict}" for verdict, count in verdicts.most_common())
    return [
        *("## Goals", "", f"Of {len(results)} faults: {counts}. Of those healed alone, {woken} also paged.", ""),
        *("| Goal | Seen | Met |", "|---|--:|---|"),
        *(f"| {goal} | {seen} | {'yes' if is_met else 'no'} |" for goal, seen, is_met in goals),
    ]


def markdown(attempts: Attempts) -> str:
    newest = [results[-1] for results in attempts.values()]
    lines = [line for mode in MODES if any(each.mode == mode for each in newest) for line in _table(mode, attempts)]
    if counted := [each for each in newest if each.part and not schedule.FAULTS[each.fault].is_baseline]:
        lines += _goals(counted)
    if costs := [f"- {each.mode} {each.fault}: {text}" for each in newest for text in each.costs]:
        lines += ["", "## Cost of the cooldowns and limits", "", *costs]
    if problems := [f"- {each.mode} {each.fault}: {text}" for each in newest for text in each.complaints]:
        lines += ["", "## Problems", "", *(" ".join(problem.split()) for problem in problems)]
    return "\n".join(lines) + "\n"
