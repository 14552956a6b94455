// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
package import RunPlan
package import RunVocabulary

/// The result of a `selfheal kafka` command, for programs and for people.
package struct KafkaActionResult: Sendable {
    package let isOK: Bool
    package let json: JSON
    package let lines: [String]
    /// The reason that the command did not succeed; empty if it did.
    package let problem: String
}

/// Runs the `selfheal kafka` commands, with the connections and credentials of the probes.
extension LiveProbeRunner {
    package enum OffsetMode: Sendable {
        case preview, check, apply
    }

    package static let defaultCanaryTopic = KafkaCanary.defaultTopic

    /// Compares the consumer groups on a broker's cluster with MirrorMaker's checkpoints, and applies these if asked to.
    package func translateOffsets(
        _ mode: OffsetMode,
        from sourceAlias: String,
        separator: String,
        groups names: String?,
        on node: Node,
        in inventory: Inventory
    ) async -> KafkaActionResult {
        var flow = MirrorFlow(sourceAlias: sourceAlias, separator: separator)
        flow.groups = Self.names(in: names)
        var groups: [GroupTranslation] = []
        var problem = ""
        do {
            let (probe, brokers) = try self.kafkaCluster(of: node, in: inventory, self.observationTimeout)
            groups = try await probe.translateOffsets(
                of: flow,
                brokers: brokers,
                applying: mode == .apply,
                using: self.prober
            )
        } catch {
            problem = (error as? KafkaSetupProblem)?.message ?? "\(error)"
        }
        if let group = groups.first(where: { $0.problem != nil || mode == .check && $0.outcome == .pending }) {
            problem = "the group '\(group.group)': \(group.problem ?? "its offsets are behind its checkpoints")"
        }
        let counts = GroupTranslation.Outcome.allCases.map { outcome in
            (name: outcome.rawValue, count: groups.count { $0.outcome == outcome })
        }
        let members =
            [JSONMember("ok", .bool(problem.isEmpty))] + counts.map { JSONMember($0.name, .int(Int64($0.count))) }
            + [JSONMember("problem", .string(problem)), JSONMember("groups", .array(groups.map(\.json)))]
        let summary = "groups: " + counts.map { "\($0.count) \($0.name)" }.joined(separator: ", ")
        return KafkaActionResult(
            isOK: problem.isEmpty,
            json: .object(members),
            lines: groups.isEmpty && !problem.isEmpty ? [] : groups.flatMap(\.lines) + [summary],
            problem: problem
        )
    }

    /// Writes canary records to a broker's cluster.
    package func writeCanary(
        to topic: String,
        expectsRefusal: Bool,
        on node: Node,
        in inventory: Inventory
    ) async -> KafkaActionResult {
        let expected: CanaryReport.Outcome = expectsRefusal ? .refused : .accepted
        var (outcome, attempts) = (CanaryReport.Outcome.failed, [CanaryReport.Attempt]())
        var problem = ""
        do throws(KafkaSetupProblem) {
            let (probe, brokers) = try self.kafkaCluster(of: node, in: inventory, self.observationTimeout)
            let canary = KafkaCanary(probe, brokers: brokers, topic: topic, testsFence: expectsRefusal)
            let report = await canary.write(using: self.prober)
            (outcome, attempts) = (report.outcome, report.attempts)
            if outcome != expected {
                let reason = attempts.first { $0.outcome != expected }.map {
                    $0.problem ?? "\($0.broker) accepted a write"
                }
                problem =
                    "the outcome is \(outcome.rawValue), not \(expected.rawValue): \(reason ?? "no broker was asked")"
            }
        } catch {
            problem = error.message
        }
        return KafkaActionResult(
            isOK: problem.isEmpty,
            json: [
                "ok": .bool(problem.isEmpty), "outcome": .string(outcome.rawValue), "topic": .string(topic),
                "problem": .string(problem), "attempts": .array(attempts.map(\.json)),
            ],
            lines: attempts.map(\.line) + ["canary: \(outcome.rawValue)"],
            problem: problem
        )
    }
}

extension GroupTranslation {
    fileprivate var json: JSON {
        let partitions = self.partitions.map { row -> JSON in
            [
                "topic": .string(row.topic), "partition": .int(Int64(row.partition)), "old": .number(row.old),
                "translated": .int(row.translated), "new": .number(row.new),
            ]
        }
        return [
            "group": .string(self.group), "outcome": .string(self.outcome.rawValue),
            "active": self.isActive.map { JSON.bool($0) } ?? .null, "problem": .string(self.problem ?? ""),
            "partitions": .array(partitions),
        ]
    }

    fileprivate var lines: [String] {
        func text(_ offset: Int64?) -> String { offset.map { "\($0)" } ?? "none" }
        return ["\(self.group): \(self.outcome.rawValue)\(self.problem.map { ": \($0)" } ?? "")"]
            + self.partitions.map {
                "    \($0.topic)-\($0.partition)  old \(text($0.old))  translated \($0.translated)  new \(text($0.new))"
            }
    }
}

extension CanaryReport.Attempt {
    fileprivate var json: JSON {
        [
            "broker": .string(self.broker), "partition": .number(self.partition.map { Int64($0) }),
            "outcome": .string(self.outcome.rawValue), "offset": .number(self.offset),
            "problem": .string(self.problem ?? ""),
        ]
    }

    fileprivate var line: String {
        let written = "\(self.broker): partition \(self.partition ?? 0), offset \(self.offset ?? 0)"
        return "\(self.outcome.rawValue): \(self.problem ?? written)"
    }
}

extension JSON {
    fileprivate static func number(_ value: Int64?) -> JSON {
        value.map { JSON.int($0) } ?? .null
    }
}
