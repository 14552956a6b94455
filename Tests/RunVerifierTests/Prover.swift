// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunPlan
import RunVerifier
import RunVocabulary
import RunbookCompiler
import RunbookSource

/// Runs the verifier on a runbook's text.
struct Prover {
    struct Faulty: Error, CustomStringConvertible {
        let description: String
    }

    /// Whether `make torture` is running, which uses full-size clusters and more samples.
    static let isExhaustive = ProcessInfo.processInfo.environment["SELFHEAL_TORTURE"] != nil

    var nodes: [String: Int] = [:]
    /// The parameter values.
    ///
    /// Other parameters have their defaults.
    var parameters: [String: Fact] = [:]
    var assumptions: Assumptions
    /// The nodes of a configuration, instead of simulated ones.
    var configured: [Node]?

    init(
        faults: Int = 0,
        lies: Int = 0,
        crashes: Int = 0,
        cancels: Int = 0,
        nodes: [String: Int] = [:],
        begin: [String: [Assumptions.InitialState]] = [:],
        isReduced: Bool = true
    ) {
        self.nodes = nodes
        self.assumptions = Assumptions()
        self.assumptions.faults = faults
        self.assumptions.lies = lies
        self.assumptions.crashes = crashes
        self.assumptions.cancels = cancels
        self.assumptions.begin = begin
        self.assumptions.isReduced = isReduced
    }

    static func plan(_ text: String) throws -> Plan {
        let file = SourceFile(path: "runbook.yaml", text: text)
        let checked = CheckedRunbook(file)
        guard let plan = checked.plan else {
            throw Faulty(description: DiagnosticRenderer(files: [file]).render(checked.diagnostics))
        }
        return plan
    }

    static func shipped(_ name: String) throws -> String {
        let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent()
        return try String(contentsOf: root.appending(path: "runbooks/\(name).yaml"), encoding: .utf8)
    }

    func verification(of text: String) throws -> Verification {
        try self.verification(of: Self.plan(text))
    }

    func verification(of plan: Plan) throws -> Verification {
        var parameters: [String: Fact] = [:]
        for parameter in plan.parameters {
            parameters[parameter.name] =
                self.parameters[parameter.name] ?? parameter.defaultValue ?? .string("zk1")
        }
        let real = self.configured.map { Inventory(clusterName: "real", clusterID: "", nodes: $0, services: []) }
        let inventory =
            real.map { SyntheticInventory.make(for: plan, parameters: parameters, counts: self.nodes, from: $0) }
            ?? SyntheticInventory.make(
                for: plan,
                parameters: parameters,
                counts: self.nodes,
                kafka: self.assumptions.kafka
            )
        var assumptions = self.assumptions
        assumptions.isConfigured = real != nil
        assumptions.givenValues.formUnion(self.parameters.keys.map { "parameters.\($0)" })
        // Some actions cannot be verified without the assumed outputs. Each test sets the other assumptions.
        assumptions.prints += plan.assumptions?.prints ?? []
        return try Verification(plan, parameters: parameters, inventory: inventory, assumptions: assumptions)
    }

    func report(on text: String) throws -> VerificationReport {
        try self.verification(of: text).report()
    }

    func report(on plan: Plan) throws -> VerificationReport {
        try self.verification(of: plan).report()
    }

    /// Returns a minimal runbook over one ensemble with these steps.
    static func runbook(_ steps: String, properties: String = "", head: String = "") -> String {
        """
        runbook: sample
        title: A sample
        targets:
          ensemble: { role: zookeeper }
        \(head)
        \(properties.isEmpty ? "" : "properties:\n\(properties)")
        steps:
        \(steps)
        on_failure:
          - id: tell
            notify: { channels: [oncall], severity: critical, message: failed }
        """
    }
}

extension VerificationReport {
    /// The texts of the properties that do not hold.
    var violated: [String] {
        self.items.compactMap { if case .violated = $0.verdict { $0.text } else { nil } }
    }

    /// The texts of the properties that were not checked.
    var notChecked: [String] {
        self.items.compactMap { if case .notChecked = $0.verdict { $0.text } else { nil } }
    }

    func trace(of text: String) -> Trace? {
        for item in self.items where item.text == text {
            if case .violated(_, let trace) = item.verdict {
                return trace
            }
        }
        return nil
    }

    /// Whether every counterexample gave the same finding when replayed by a fresh machine and in the simulator.
    var areTracesReal: Bool {
        self.items.allSatisfy { item in
            guard case .violated(_, let trace?) = item.verdict else {
                return true
            }
            return trace.isFaithful && trace.isConfirmed && trace.simulatorDifference == nil
                && trace.lines.count < Trace.lineLimit
        }
    }
}
