// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookLanguage
import RunbookSource
import RunbookYAML
import TestSupport
import Testing

/// Tests errors in the runbook header: the name, parameters, selections, triggers, locks and properties.
@Suite struct HeaderDiagnosticTests {
    @Test func `a list at the root is not a runbook`() {
        expectProblem(
            101,
            "the runbook needs a mapping of keys to values, but this is a list",
            help: "a runbook begins with 'runbook: NAME' and has 'steps:'",
            in: "❶- look❶\n"
        )
    }

    @Test func `a misspelled key gets a suggestion`() {
        expectProblem(
            102,
            "unknown key 'severty' in the runbook",
            help: "did you mean 'severity'?",
            in: runbook(withHead: "❶severty❶: critical")
        )
    }

    @Test func `an unknown key without a close match lists the valid keys`() {
        expectProblem(
            102,
            "unknown key 'colour' in a lock",
            help: "valid keys: 'name', 'sharing', 'wait'",
            in: runbook(withHead: "locks: [{ name: cluster, ❶colour❶: red }]")
        )
    }

    @Test func `a misspelled required key is one error`() {
        expectProblem(
            102,
            "unknown key 'conditon' in a trigger",
            help: "did you mean 'condition'?",
            in: runbook(withHead: "triggers:\n  - ❶conditon❶: size(ensemble) > 1")
        )
    }

    @Test func `a runbook needs a name`() {
        expectProblem(
            103,
            "the runbook needs 'runbook'",
            help: "a runbook begins with 'runbook: NAME' and has 'steps:'",
            in: "❶steps:\n  - id: done\n    finish: { outcome: succeeded }❶\n"
        )
    }

    @Test func `a runbook needs steps`() {
        expectProblem(
            103,
            "the runbook needs 'steps'",
            help: "list the runbook's steps under 'steps:'",
            in: "❶runbook: mend❶\n"
        )
    }

    @Test(arguments: ["steps", "on_failure", "finally"])
    func `a list of steps is not empty`(key: String) {
        let what = key == "steps" ? "the runbook" : "'\(key)'"
        let list = "\(key): ❶[]❶"
        expectProblem(
            111,
            "\(what) has no steps",
            help: "add a step that begins with a verb, such as '- probe:'",
            in: key == "steps" ? "runbook: mend\n\(list)\n" : runbook(withHead: list)
        )
    }

    @Test func `severity has three valid values`() {
        expectProblem(
            104,
            "'critcal' is not a valid value for 'severity'",
            help: "did you mean 'critical'?",
            in: runbook(withHead: "severity: ❶critcal❶")
        )
        expectProblem(
            104,
            "'terrible' is not a valid value for 'severity'",
            help: "use one of info, warning, critical",
            in: runbook(withHead: "severity: ❶terrible❶")
        )
    }

    @Test(
        arguments: [
            ("30", "'30' has no unit", "write 30s, 30m or 30h"),
            ("soon", "'soon' is not a valid duration", "write 500ms, 30s, 5m, 2h, 1d or 1m30s"),
            ("-5s", "'-5s' is not a valid duration", "write 500ms, 30s, 5m, 2h, 1d or 1m30s"),
            ("5 s", "'5 s' is not a valid duration", "did you mean '5s'?"),
            ("1,5h", "'1,5h' is not a valid duration", "write 500ms, 30s, 5m, 2h, 1d or 1m30s"),
            ("30s1m", "'30s1m' is not a valid duration", "write 500ms, 30s, 5m, 2h, 1d or 1m30s"),
            ("999999999999d", "'999999999999d' is not a valid duration", "write 500ms, 30s, 5m, 2h, 1d or 1m30s"),
        ]
    )
    func `a duration needs a unit`(text: String, message: String, help: String) {
        expectProblem(105, message, help: help, in: runbook(withHead: "deadline: ❶\(text)❶"))
    }

    @Test(arguments: ["Mend", "9lives", "me nd", "mend!", String(repeating: "m", count: 65)])
    func `a runbook's name must be an identifier`(name: String) {
        expectProblem(
            108,
            "'\(name)' is not a valid runbook name",
            help: "start with a letter a-z, then use a-z, 0-9 and '_', up to 64 characters",
            in: "runbook: ❶\(name)❶\nsteps:\n  - id: done\n    finish: { outcome: succeeded }\n"
        )
    }

    @Test func `only the runbook's name may contain a hyphen`() {
        expectProblem(
            108,
            "'zk-nodes' is not a valid selection name",
            help: "start with a letter a-z, then use a-z, 0-9 and '_', up to 64 characters",
            in: runbook(withHead: "targets:\n  ❶zk-nodes❶: { role: zookeeper }")
        )
        let source = MarkedSource("runbook: mend-it\nsteps: [{ id: done, finish: { outcome: succeeded } }]\n")
        #expect(shapeProblems(in: source) == [])
    }

    @Test(arguments: ["2", "2 in 24h", "two per 24h", "0 per 24h", "2 per day", "2 per 24h or so"])
    func `a limit is a count per time`(text: String) {
        expectProblem(
            110,
            "'\(text)' is not a valid rate limit",
            help: "write '2 per 24h'",
            in: runbook(withHead: "triggers:\n  - condition: 1 > 0\n    limit: ❶\(text)❶")
        )
    }

    @Test(arguments: [
        (#"cron: "30 ❶24❶ * * sun""#, UInt16(127)), ("cron: 5 4 * * mon,❶funday❶", 127), ("cron: ❶'@reboot'❶", 127),
        ("cron: 0 3 ❶30 feb❶ *", 127), ("cron: 0 3 * * *\n    ❶for❶: 5s", 126),
        ("cron: 0 3 * * *\n    ❶labels❶: {}", 126),
        ("condition: 1 > 0\n    ❶timezone❶: UTC", 126), ("alert: Down\n    ❶catch_up❶: once", 126),
        ("cron: 0 3 * * *\n    ❶times❶: 2 per 1h", 126), ("alert: Down\n    times: ❶often❶", 110),
        ("cron: 0 3 * * *\n    unless: { alert: Done, ❶same❶: [a], within: 1h }", 126),
        ("alert: Down\n    unless: { condition: 1 > 0, ❶labels❶: {}, within: 1h }", 126),
        ("alert: Down\n    unless: { alert: Up, ❶webhook❶: up, within: 1h }", 125),
        ("alert: Down\n    unless: ❶{ alert: Up }❶", 103), ("alert: Down\n    unless: ❶{ within: 5m }❶", 103),
        ("alert: Down\n    unless: ❶Up❶", 101), ("alert: Down\n    unless: { alert: Up, within: ❶0s❶ }", 124),
        ("cron: 0 3 * * *\n    catch_up: ❶twice❶", 104), ("alert: Down\n    ❶cron❶: 0 3 * * *", 125),
    ])
    func `an error in a schedule is reported at its position`(text: String, code: UInt16) {
        let source = runbook(withHead: "triggers:\n  - \(text)")
        let marked = MarkedSource(source)
        let problems = shapeProblems(in: marked)
        #expect(problems.map(\.code.number) == [code])
        // The quotation marks belong to the scalar's node, not to its contents.
        #expect(problems.allSatisfy { marked["❶"].contains($0.span) })
    }

    @Test func `a parameter needs a type`() {
        expectProblem(
            103,
            "parameter 'speed' needs 'type'",
            help: "use one of string, int, bool, duration, enum, secret, list, node, nodes",
            in: runbook(withHead: "parameters:\n  speed: ❶{ default: 3 }❶")
        )
        expectProblem(
            104,
            "'integer' is not a valid value for 'type'",
            help: "use one of string, int, bool, duration, enum, secret, list, node, nodes",
            in: runbook(withHead: "parameters:\n  speed: { type: ❶integer❶ }")
        )
        expectProblem(
            101,
            "parameter 'speed' needs a mapping of keys to values, but this is a number",
            help: "write speed: { type: string }",
            in: runbook(withHead: "parameters:\n  speed: ❶3❶")
        )
    }

    @Test func `a selection is a mapping`() {
        expectProblem(
            101,
            "selection 'ensemble' needs a mapping of keys to values, but this is text",
            help: "write ensemble: { role: NAME }",
            in: runbook(withHead: "targets:\n  ensemble: ❶zookeeper❶")
        )
        expectProblem(
            101,
            "'targets' needs a mapping of names to selections, but this is a list",
            help: "write one 'NAME: …' per line",
            in: runbook(withHead: "targets: ❶[zookeeper]❶")
        )
    }

    @Test func `only true and false are booleans`() {
        expectProblem(
            101,
            "'mass_failure' needs true or false, but this is text",
            help: "write true or false, without quotes",
            in: runbook(withHead: "mass_failure: ❶\"true\"❶")
        )
    }

    // MARK: Properties

    @Test func `an unknown kind of property is refused`() {
        expectProblem(
            118,
            "unknown kind of property",
            help: "use one of never, before, at_most, every_path, after_in_doubt, exclusive, every_change, possible",
            in: runbook(withHead: "properties:\n  - ❶always: { step: done }❶")
        )
        expectProblem(
            118,
            "unknown kind of property",
            help: "did you mean 'every_path'?",
            in: runbook(withHead: "properties:\n  - ❶evry_path: { ends_within: 5m }❶")
        )
    }

    @Test func `a property entry has exactly one kind`() {
        expectProblem(
            119,
            "a property can have only one kind, but this has two",
            help: "split it into two properties, each with a '-'",
            note: "the first is here",
            in: runbook(
                withHead: """
                    properties:
                      - ❷possible❷: { ends: succeeded }
                        ❶every_path❶: { ends_within: 5m }
                    """
            )
        )
    }

    @Test func `a property needs all its required keys`() {
        expectProblem(
            103,
            "'before' needs 'then'",
            help: nil,
            in: runbook(withHead: "properties:\n  - before: ❶{ first: done }❶")
        )
        expectProblem(
            103,
            "'every_path' needs 'notifies'",
            help: "or 'ends_within: 90m'",
            in: runbook(withHead: "properties:\n  - every_path: ❶{ unless: failed }❶")
        )
        expectProblem(
            105,
            "'90' has no unit",
            help: "write 90s, 90m or 90h",
            in: runbook(withHead: "properties:\n  - every_path: { ends_within: ❶90❶ }")
        )
        expectProblem(
            106,
            "'down_by_us' cannot be -1",
            help: "use a value from 0 to 100000",
            in: runbook(withHead: "properties:\n  - at_most: { down_by_us: ❶-1❶, of: ensemble }")
        )
    }
}
