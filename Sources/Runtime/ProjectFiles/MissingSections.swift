// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import RunbookSource
package import SelfhealConfiguration
import SelfhealEngine
import WatchSettings

/// Collects all that a configuration lacks for its watched runbooks, so that one edit is enough.
package struct MissingSections {
    /// The role that the diagnostic about missing approvers suggests.
    private static let entryRole = "on_call"

    private var lacks: Set<PreflightProblem.Lack> = []
    private var lacksEntryApprovers = false
    /// The most approvals that one gate needs.
    private var mostApprovals = 1

    /// Returns YAML to paste, with a comment that says so, or `nil` if no such entry is missing.
    package static func text(for configuration: SelfhealConfiguration, incomplete: [IncompleteChannel] = []) -> String?
    {
        var missing = MissingSections()
        for path in configuration.watchedRunbooks {
            let file = RunbookFile.load(path.value).variant(for: configuration)
            guard let plan = file.plan else {
                continue
            }
            for cluster in ServedClusters(of: plan, in: file, configuration, incomplete: incomplete).configurations {
                missing.add(WatchRules.asked(plan, in: cluster), in: cluster, incomplete)
            }
        }
        let heading = "# Add this to the configuration, with your own names. Merge the sections that it already has."
        return missing.lines.isEmpty ? nil : ([heading] + missing.lines).joined(separator: "\n").printableLines
    }

    private mutating func add(_ plan: Plan, in cluster: SelfhealConfiguration, _ incomplete: [IncompleteChannel]) {
        let binding = RunbookFit.binding(of: plan, requestedBy: Engine.daemonName, cluster)
        let (people, channels) = (cluster.possibleApprovers, cluster.channels.map(\.name) + incomplete.map(\.name))
        let problems = Preflight(PlanPreview(of: binding), of: binding, people: people, channels: channels).mismatches
        self.lacks.formUnion(problems.compactMap(\.lack))
        for case .approve(let gate) in plan.states.map(\.state.action) {
            self.mostApprovals = max(self.mostApprovals, gate.needed)
        }
        if plan.autonomy == .approve, cluster.watch.entryApprovers.isEmpty {
            self.lacksEntryApprovers = true
            if !people.contains(where: { $0.roles.contains(Self.entryRole) }) {
                self.lacks.insert(.approver(.role(Self.entryRole)))
            }
        }
    }

    private var lines: [String] {
        var (ssh, services, channels, people, roles) = ([String](), [String](), [String](), [String](), [String]())
        for lack in self.lacks {
            switch lack {
            case .ssh:
                ssh = [
                    "user: selfheal", "identity_file: id_ed25519",
                    "known_hosts: known_hosts  # 'selfheal inventory scan-keys' fills it",
                ]
            case .service(let name): services.append("\(name): { systemctl: \(name), sudo: true }")
            case .channel(let name): channels.append("\(name): { kind: console }")
            case .approver(.person(let name)): people.append("- { name: \(name) }")
            case .approver(.role(let role)): roles.append(role)
            }
        }
        for number in 1...self.mostApprovals where !roles.isEmpty {
            let name = "operator\(number)"
            people.append("- { name: \(name), unix_user: \(name), roles: [\(roles.sorted().joined(separator: ", "))] }")
        }
        func section(_ name: String, _ lines: [String]) -> [String] {
            lines.isEmpty ? [] : ["\(name):"] + lines.map { "  \($0)" }
        }
        return [
            section("people", people.sorted()), section("ssh", ssh), section("services", services.sorted()),
            section("notifications", section("channels", channels.sorted())),
            section("watch", self.lacksEntryApprovers ? ["ask: { from: [role:\(Self.entryRole)] }"] : []),
        ].flatMap { $0 }
    }
}
