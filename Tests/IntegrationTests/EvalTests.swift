// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

@Suite struct EvalTests {
    private static let directory = NSTemporaryDirectory() + "selfheal-eval-\(UUID().uuidString)"

    private func value(_ words: String...) async throws -> NSDictionary {
        let outcome = try await Selfheal.run(["eval", "--format", "json"] + words)
        #expect(outcome.status == 0, "\(outcome)")
        let json = try JSONSerialization.jsonObject(with: Data(outcome.output.utf8))
        return try #require(json as? NSDictionary)
    }

    @Test func `a value is printed with its type`() async throws {
        let outcome = try await Selfheal.run("eval", "[1, 2].map(x, x * 2)")
        #expect(outcome.status == 0)
        #expect(outcome.output == "[2, 4]\nlist(int)\n")
    }

    @Test(arguments: ["-7 % 3", "-(1)", "-1"])
    func `an expression may begin with a minus`(expression: String) async throws {
        #expect(try await self.value(expression) == ["type": "int", "value": "-1"])
    }

    @Test func `every type has its encoding`() async throws {
        let cases: [(String, NSDictionary)] = [
            ("-9223372036854775808", ["type": "int", "value": "-9223372036854775808"]),
            ("18446744073709551615u", ["type": "uint", "value": "18446744073709551615"]),
            ("1.5", ["type": "double", "value": 1.5]),
            ("0.0 / 0.0", ["type": "double", "value": "NaN"]),
            ("-1.0 / 0.0", ["type": "double", "value": "-Infinity"]),
            ("b'\\xff\\x00'", ["type": "bytes", "value": "/wA="]),
            ("timestamp('2024-01-01T01:00:00+01:00')", ["type": "timestamp", "value": "2024-01-01T00:00:00Z"]),
            ("duration('1500ms')", ["type": "duration", "value": "1.5s"]),
            ("null", ["type": "null", "value": NSNull()]),
            ("type(1)", ["type": "type", "value": "int"]),
            ("true", ["type": "bool", "value": true]),
            (
                "{'a': [1u]}",
                [
                    "type": "map",
                    "value": [
                        [
                            "key": ["type": "string", "value": "a"],
                            "value": ["type": "list", "value": [["type": "uint", "value": "1"]]],
                        ]
                    ],
                ]
            ),
        ]
        for (expression, expected) in cases {
            #expect(try await self.value("--", expression) == expected, "\(expression)")
        }
    }

    @Test func `the runbook functions are available`() async throws {
        let nodes =
            "nodes: [{voter: true, epoch: 1, zxid: 7}, {voter: true, epoch: 2, zxid: 3}, {voter: true, epoch: 0, zxid: 9}]\n"
        let path = try Selfheal.write(nodes, "nodes.yaml", in: Self.directory)
        let outcome = try await Selfheal.run("eval", "--bindings", path, "[quorum(nodes), best(nodes).zxid]")
        #expect(outcome.status == 0 && outcome.output.hasPrefix("[2, 3]\n"), "\(outcome)")
    }

    @Test func `variables are read from a file, plain or typed, and the output round-trips`() async throws {
        let plain = try Selfheal.write(
            "nodes: [{name: zk1, serving: true}, {name: zk2, serving: false}]\nlimit: 1\nshare: 0.5\n",
            "plain.yaml",
            in: Self.directory
        )
        let outcome = try await Selfheal.run(
            "eval",
            "--bindings",
            plain,
            "size(nodes.filter(n, n.serving)) >= limit && share < 1.0"
        )
        #expect(outcome.output == "true\nbool\n", "\(outcome)")

        let expression = "[1u, 2.5, b'x', {1: duration('2s')}, timestamp(0), optional.of(3), type('')]"
        let printed = try await Selfheal.run("eval", "--format", "json", expression)
        let typed = try Selfheal.write("{\"x\": \(printed.output)}", "typed.json", in: Self.directory)
        let again = try await Selfheal.run(
            "eval",
            "--bindings",
            typed,
            "x == \(expression) && x[3][1] > duration('1s')"
        )
        #expect(again.output == "true\nbool\n", "\(again)")
    }

    @Test func `an expression can be read from standard input`() async throws {
        let outcome = try await Selfheal.run("eval", "-", input: "size(b'a\0b') +\n  1\n")
        #expect(outcome.output == "4\nint\n", "\(outcome)")
    }

    @Test func `time zones come from the system`() async throws {
        let summer = "timestamp('2024-07-01T22:30:00Z')"
        let expression = "[\(summer).getHours('Europe/Berlin'), \(summer).getMinutes('Asia/Kathmandu')]"
        #expect(try await Selfheal.run("eval", expression).output == "[0, 15]\nlist(int)\n")
        let unknown = try await Selfheal.run("eval", "\(summer).getHours('../zone.tab')")
        #expect(unknown.complaint.contains("error[RB0310]: time zone '../zone.tab' is not known"))
    }

    @Test func `types can be left unchecked`() async throws {
        #expect(try await Selfheal.run("eval", "true || 32").status == 1)
        #expect(try await Selfheal.run("eval", "--unchecked", "true || 32").output == "true\ndyn\n")
        let reached = try await Selfheal.run("eval", "--unchecked", "false || 32")
        #expect(reached.status == 1)
        #expect(reached.complaint.contains("RB0310"))
    }

    @Test func `an error is a diagnostic, and the exit status is 1`() async throws {
        let wrong = try await Selfheal.run("eval", "1 + 'a'")
        #expect(wrong.status == 1)
        #expect(wrong.output.isEmpty)
        #expect(wrong.complaint.hasPrefix("expression:1:1: error[RB0307]: '+' cannot be applied to int and string"))

        let pattern = try await Selfheal.run("eval", "'abc'.matches('a(b')")
        #expect(pattern.complaint.hasPrefix("expression:1:17: error[RB0309]: '(' is never closed"))

        let error = try await Selfheal.run("eval", "--format", "json", "[1][2]")
        #expect(error.status == 1)
        let json = try JSONSerialization.jsonObject(with: Data(error.output.utf8)) as? [NSDictionary]
        #expect(json?.first?["code"] as? String == "RB0310")

        let path = try Selfheal.write("x: {type: int, value: many}\n", "wrong.yaml", in: Self.directory)
        let binding = try await Selfheal.run("eval", "--bindings", path, "x")
        #expect(binding.status == 1)
        #expect(binding.complaint.contains("wrong.yaml:1:23: error[RB0311]: 'many' is not a valid int"))

        let missing = try await Selfheal.run("eval", "--bindings", "\(Self.directory)/none.yaml", "1")
        #expect(missing.status == 1)
        #expect(missing.complaint.contains("RB0100"))
    }
}
