"""Checks a command against the program's description of its command line, without executing it."""

import functools
import json
import re
import shlex
from typing import Any

from deploy_tests.support import SELFHEAL, run

from .printed import VALUE, Command


@functools.cache
def root() -> dict[str, Any]:
    return dict(json.loads(run(SELFHEAL, "--experimental-dump-help"))["command"])


def error(command: Command) -> str | None:
    """Returns the reason for which the program would reject a command, or None."""
    try:
        check(shlex.split(re.sub(r"\(or (--[\w-]+)\)", r"\1", command.text))[1:], command.is_quoted)
    except ValueError as reason:
        return f"{command.text}: {reason}"
    return None


def check(words: list[str], is_quoted: bool) -> None:
    command = root()
    while words and "subcommands" in command and not words[0].startswith("-"):
        name = words.pop(0).rstrip(VALUE)
        if not name:
            return
        subcommands = {each["commandName"]: each for each in command["subcommands"]}
        if name not in subcommands:
            raise ValueError(f"unknown command '{name}'")
        command = subcommands[name]
    arguments = command["arguments"]
    options = {
        ("--" if name["kind"] == "long" else "-") + name["name"]: each
        for each in arguments
        for name in each.get("names", [])
    }
    places = [each for each in arguments if each["kind"] == "positional" and each["parsingStrategy"] == "default"]
    given: list[dict[str, Any]] = []
    # A sentence can name a command and an option, as in "'selfheal plan --cluster' shows it".
    is_name = is_quoted and all(word.startswith("-") for word in words)
    while words and (word := words.pop(0)) != "--":
        if re.match(r"--?[a-z]", word):
            name, equals, value = word.partition("=")
            if (argument := options.get(name.rstrip(VALUE))) is None:
                raise ValueError(f"unknown option '{name}'")
            if argument["kind"] == "option" and not equals and not is_name:
                if not words or words[0].startswith("--"):
                    raise ValueError(f"'{name}' needs a value")
                value = words.pop(0)
        elif places:
            argument, value = places[0] if places[0]["isRepeating"] else places.pop(0), word
        else:
            raise ValueError(f"unexpected argument '{word}'")
        check_value(value, argument)
        given.append(argument)
    missing = [each["valueName"] for each in arguments if not each["isOptional"] and each not in given]
    if missing and not is_name:
        raise ValueError(f"missing {', '.join(missing)}")


def check_value(value: str, argument: dict[str, Any]) -> None:
    if not value or VALUE in value or value.isupper():
        return
    if value not in (argument.get("allValues") or [value]):
        raise ValueError(f"invalid value '{value}'")
