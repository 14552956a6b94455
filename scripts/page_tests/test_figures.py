"""Each figure of the README is on the page that it links to, and those pages' summaries follow from their tables."""

import re
import unittest
from collections import Counter
from collections.abc import Iterator

from deploy_tests.support import ROOT

from .manual import README

FAULTS = "docs/kafka-fault-tests.md#results"
JOBS = "docs/benchmarks.md#whole-jobs"
BUILDING = "docs/benchmarks.md#building"
NUMBER = r"(?<![\w.])\d+(?:[.,]\d+)*"
# "One" is left out, because it is mostly an article or a pronoun.
WORDS = "two three four five six seven eight nine ten eleven twelve twenty dozen hundred thousand half twice".split()
FIGURE = re.compile(rf"{NUMBER}|\b(?:{'|'.join(WORDS)})\b", re.IGNORECASE)
LINK = re.compile(r"\[([^]]*)\]\(([^)]*)\)")

Row = dict[str, str]


def section(link: str) -> str:
    """Returns a page, or the section that the anchor names with its subsections."""
    path, _, anchor = link.partition("#")
    text = (ROOT / path).read_text()
    if not anchor:
        return text
    for heading in re.finditer(r"^(#+) (.*)\n", text, re.MULTILINE):
        if re.sub(r"[^\w -]", "", heading[2].lower()).replace(" ", "-") == anchor:
            return re.split(rf"(?m)^#{{1,{len(heading[1])}}} ", text[heading.end() :])[0]
    raise AssertionError(f"{path} has no #{anchor}")


def tables(link: str) -> list[list[Row]]:
    found = []
    for table in re.findall(r"(?m)(?:^\|.*\n)+", section(link)):
        heads, _, *rows = [[cell.strip() for cell in line[1:-1].split("|")] for line in table.splitlines()]
        found.append([dict(zip(heads, cells, strict=True)) for cells in rows])
    return found


def row(table: list[Row], column: str, start: str) -> Row:
    """Returns the first row whose cell begins with a text."""
    return next(each for each in table if each[column].startswith(start))


def quote(link: str, pattern: str) -> str:
    """Returns the text that matches on a page, or its group."""
    if found := re.search(pattern, section(link)):
        return found[found.lastindex or 0]
    raise AssertionError(f"{link} does not say '{pattern}'")


def number(cell: str) -> float:
    return float(cell.replace(",", ""))


class Faults:
    """The figures of the injected faults, counted from their rows."""

    def __init__(self) -> None:
        clusters = [
            tables(f"docs/kafka-fault-tests.md#kafka-390-with-{mode}")[0] for mode in ("zookeeper", "combined-nodes")
        ]
        self.rows = [each for table in clusters for each in table]
        self.results = Counter(each["Result"] for each in self.rows)
        self.paged = Counter(each["Result"] for each in self.rows if each["Page"] != "-")


def claims() -> Iterator[tuple[str, str]]:
    """Yields a link, and a phrase of the README with the figures from that link."""
    faults = Faults()
    count, results = len(faults.rows), faults.results
    yield FAULTS, f"Of {count} faults"
    yield FAULTS, f"healed {results['alone']} alone and {results['with approval']} after an approval"
    yield FAULTS, f"left {results['paged']} to the operator, and only warned of {results['warned']}."
    yield FAULTS, f"{faults.paged.total()} of the {count} paged someone"
    yield FAULTS, f"it had healed {faults.paged['alone'] or 'none'} of those alone"
    yield FAULTS, f"lost {row(tables(FAULTS)[1], 'Goal', 'No record is lost')['Seen']} acknowledged records"
    link = "docs/kafka-fault-tests.md#beside-a-script"
    own = [each["Selfheal"] for each in tables(link)[0]]
    script = [each["A script that starts both at once"] for each in tables(link)[0]]
    yield link, "two killed brokers, writes stopped for {} seconds with ZooKeeper and {}".format(*own)
    yield link, "for {} and {} seconds when a script".format(*script)
    link = "docs/kafka/incidents.md#can-starting-a-broker-lose-records"
    yield link, "lost " + quote(link, r"\d+ records")
    yield link, quote(link, r"lost \d+ of \d+ acknowledged records")

    jobs, ratio = tables(JOBS)[0], "Selfheal's ratio"
    yield JOBS, f"runs {row(jobs, 'Job', '10 commands on each')['Per second']} trivial commands per second"
    raw = next(each for each in jobs if each["Program"].endswith("`raw`"))
    yield JOBS, f"{raw[ratio]} times the rate of Ansible's `raw`"
    yield JOBS, f"{row(jobs, 'Program', 'OpenSSH')[ratio]} times that of plain OpenSSH"

    link = "docs/benchmarks.md#from-an-alert-to-a-command"
    latency = row(tables(link)[0], "Program", "Selfheal")
    yield link, f"starts {latency['p50']} ms after an alert at the median"
    yield link, f"after {latency['100 alerts at once: p50']} ms if 100 alerts arrive at once"

    link = "docs/benchmarks.md#monitoring"
    load, interval = row(tables(link)[0], "Nodes", "1,000"), quote(link, r"per node every (\d+) s")
    yield link, f"{load['Nodes']} nodes every {interval} seconds takes {load['Memory (MB)']} MB of memory"
    yield link, f"{100 * number(load['CPU, cores']):.1f} % of a core"

    link = "docs/tested.md"
    parts = tables(link)[0]
    yield link, "only on " + row(parts, "Part", "Packages")["Against the real thing"].partition(" under")[0]
    cases = tables(f"{link}#kafka-on-real-hosts")[0]
    oldest, *others = sorted({each["Kafka"][:3] for each in cases})
    yield link, f"version {' or '.join(others)}, and a few on {oldest}"

    yield BUILDING, quote(BUILDING, r"on (\w+ [\d.]+ GHz)") + " cores"
    complete = "`make test LONG=1`"
    yield BUILDING, "takes " + row(tables(BUILDING)[0], "From a fresh clone", complete)["Time"]
    yield BUILDING, complete

    link = "docs/get-started/install.md"
    yield link, ", ".join(quote(link, pattern) for pattern in (r"Debian \d+", r"Swift \d+\.\d+"))
    yield link, quote(link, r"about \d+ minutes on \w+ cores")
    yield "LICENSE", "Apache License " + quote("LICENSE", r"Apache License\s+Version (\d+\.\d+)")


def unchecked(readme: str) -> list[str]:
    """Returns the claims that the README does not make beside their link, and its figures that no claim covers."""
    prose = re.sub(r"(?ms)^```.*?^```\n", "", readme)
    # Each line is a paragraph, an item of a list or a row of a table.
    links = [[link for _, link in LINK.findall(line)] for line in prose.splitlines()]
    lines = [LINK.sub(r"\1", line) for line in prose.splitlines()]
    errors = []
    for link, phrase in claims():
        pattern = re.compile(rf"(?<![\w.,]){re.escape(phrase)}(?![.,]?\d)")
        places = [index for index, line in enumerate(lines) if link in links[index] and pattern.search(line)]
        if not places:
            errors.append(f"no paragraph that links to {link} says '{phrase}'")
        for index in places:
            lines[index] = pattern.sub("…", lines[index])
    return errors + [f"no claim covers '{figure}' in: {line}" for line in lines for figure in FIGURE.findall(line)]


class Readme(unittest.TestCase):
    def test_each_figure_is_that_of_its_link(self) -> None:
        self.assertEqual(unchecked(README.read_text()), [])

    def test_a_changed_figure_a_new_one_and_a_wrong_link_are_found(self) -> None:
        readme = README.read_text()
        measurements = section("README.md#measurements")
        for figure in FIGURE.finditer(LINK.sub(lambda link: f"[{link[1]}]({' ' * len(link[2])})", measurements)):
            changed = f"{measurements[: figure.start()]}7{measurements[figure.start() :]}"
            self.assertTrue(unchecked(readme.replace(measurements, changed)), figure[0])
        self.assertTrue(unchecked(f"{readme}\nIt is five times as fast.\n"))
        self.assertTrue(unchecked(readme.replace(JOBS, BUILDING)))

    def test_the_commands_have_their_measured_times(self) -> None:
        readme = README.read_text()
        self.assertIn(f"]({BUILDING})", readme)
        rows = [list(each.values()) for each in tables(BUILDING)[0]]
        times = {cells[0].strip("`"): cells[1] for cells in rows}
        comments = dict(re.findall(r"(?m)^(make [^#\n]*?) +# (.*)", readme))
        self.assertLessEqual({"make demo", "make test"}, set(comments))
        for command, comment in comments.items():
            with self.subTest(command):
                self.assertEqual(FIGURE.findall(comment), FIGURE.findall(times.get(command, "")), comment)
                self.assertIn(times.get(command, ""), comment)

    def test_there_are_at_most_six_measurements_and_six_limits(self) -> None:
        for anchor in ("measurements", "limits"):
            self.assertIn(section(f"README.md#{anchor}").count("\n- "), range(1, 7), anchor)


class Sources(unittest.TestCase):
    def test_the_totals_of_the_faults_are_those_of_their_rows(self) -> None:
        faults = Faults()
        totals = {each["Result"]: (int(each["Faults"]), int(each["Of those, paged"])) for each in tables(FAULTS)[0]}
        counted = {result: (count, faults.paged[result]) for result, count in faults.results.items()}
        self.assertEqual(totals, counted | {"all": (len(faults.rows), faults.paged.total())})
        lost = sum(int(each["Lost"]) for each in faults.rows)
        self.assertRegex(row(tables(FAULTS)[1], "Goal", "No record is lost")["Seen"], f"^{lost} of ")
        for each in tables("docs/kafka-fault-tests.md#beside-a-script")[0]:
            ratio = number(each["Selfheal"]) / number(each["A script that starts both at once"])
            self.assertEqual(each["Ratio"], f"{ratio:.1f}")

    def test_a_ratio_is_the_quotient_of_two_rates_in_its_table(self) -> None:
        ratios, own = [], 0.0
        for each in tables(JOBS)[0]:
            if each["Job"]:
                own = number(each["Per second"])
            else:
                ratios.append((each["Selfheal's ratio"], own / number(each["Per second"])))
        for each in tables("docs/benchmarks.md#monitoring")[1]:
            ratios.append((each["Ratio"], number(each["Selfheal, probes/s"]) / number(each["C, probes/s"])))
        for shown, quotient in ratios:
            self.assertEqual(shown, f"{quotient:.{len(shown.partition('.')[2])}f}")
