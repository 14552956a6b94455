"""Every command that Selfheal prints is accepted by its command line."""

from pathlib import Path

from deploy_tests.support import ROOT, Case

from . import command_line, printed

# These texts begin with the program's name, but are no commands.
OTHER_TEXTS = {"selfheal canary §", "selfheal backup §", "selfheal exec"}
# The source adds the remaining arguments to these in a later statement.
PREFIXES = {"selfheal settle § §"}


def commands(path: Path) -> list[tuple[int, printed.Command]]:
    return [(line, command) for line, text in printed.texts(path) for command in printed.commands(text)]


class Commands(Case):
    def test_printed_commands_parse(self) -> None:
        for directory in ("Sources", "runbooks", "examples", "console"):
            files = sorted(path for path in (ROOT / directory).rglob("*") if path.is_file())
            found = [(path, line, command) for path in files for line, command in commands(path)]
            self.assertTrue(found, f"no command was found in {directory}")
            for path, line, command in found:
                if command.text not in OTHER_TEXTS | PREFIXES:
                    with self.subTest(f"{path.relative_to(ROOT)}:{line}"):
                        self.assertIsNone(command_line.error(command))

    def test_wrong_commands_are_found(self) -> None:
        for suffix, source, reason in [
            ("yaml", "a: >-\n  Fix: selfheal run builtin:x\n  node=${{ n }}", "unexpected argument 'node=§'"),
            ("yaml", "a: ${{ 'Run selfheal rerun ' + run.id }}", "unknown command 'rerun'"),
            ("swift", """f("see 'selfheal lab "\n + "stop'")""", "unknown command 'stop'"),
            ("swift", r'"\(a ? "To stop: selfheal cancel \(f(b)) --now" : "")"', "unknown option '--now'"),
            ("swift", '"""\n  Run selfheal runs \\\n  --limit.\n  """', "'--limit' needs a value"),
            ("swift", '"To approve: selfheal approve"', "missing run"),
            ("mustache", "<code>selfheal show {{run}} --format xml</code>", "invalid value 'xml'"),
        ]:
            with self.subTest(source):
                ((_, command),) = commands(self.write(f"sample.{suffix}", source))
                self.assertEqual(command_line.error(command), f"{command.text}: {reason}")
