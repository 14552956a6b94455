// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import RunbookSource
package import SelfhealConfiguration
import SelfhealEngine
import WatchSettings

/// Collects all that a configuration lacks for its own keys and its watched runbooks, so that one edit is enough.
package struct MissingSections {
    /// The role that the diagnostic about missing approvers suggests.
    private static let entryRole = "on_call"
    private static let roundLimit = 8

    private var entries: [Addition] = []
    private var lacks: Set<PreflightProblem.Lack> = []
    /// The most approvals that one gate needs.
    private var mostApprovals = 1

    /// Returns YAML to paste, with a comment that says so, or `nil` if no such entry is missing.
    ///
    /// One entry can need another, as a runbook needs approvers, so it tries the entries until no new one appears.
    /// `others` has the same file in further environments.
    package static func text(for loaded: LoadedConfiguration, others: [LoadedConfiguration] = []) -> String? {
        var missing = MissingSections()
        for _ in 0..<self.roundLimit {
            let before = missing.additions
            for environment in [loaded] + others {
                missing.add(lackedBy: environment.adding(before))
            }
            if missing.additions == before {
                break
            }
        }
        return missing.additions.isEmpty ? nil : loaded.block(of: missing.additions, others: others).printableLines
    }

    private mutating func add(lackedBy loaded: LoadedConfiguration) {
        guard loaded.additions.allSatisfy(self.entries.contains) else {
            self.add(loaded.additions)
            return
        }
        // An error of another kind may hide an entry that is there, so it is no reason to start a block.
        guard let configuration = loaded.configuration ?? (self.entries.isEmpty ? nil : loaded.partial) else {
            return
        }
        for path in configuration.watchedRunbooks {
            let file = RunbookFile.load(path.value)
            guard let plan = file.plan else {
                continue
            }
            for cluster in ServedClusters(of: plan, in: file, configuration, incomplete: []).configurations {
                self.add(WatchRules.asked(plan, in: cluster), in: cluster, loaded)
            }
        }
    }

    private mutating func add(_ additions: [Addition]) {
        self.entries += additions.filter { [known = self.entries] in !known.contains($0) }
    }

    private mutating func add(_ plan: Plan, in cluster: SelfhealConfiguration, _ loaded: LoadedConfiguration) {
        let binding = RunbookFit.binding(of: plan, requestedBy: Engine.daemonName, cluster)
        let (people, channels) = (cluster.possibleApprovers, cluster.channels.map(\.name))
        let preview = PlanPreview(of: binding)
        let problems = Preflight(preview, of: binding, people: people, channels: channels).mismatches
        self.lacks.formUnion(problems.compactMap(\.lack))
        let needs = preview.steps.flatMap(\.needs).map(\.message)
        if needs.contains(where: { $0.contains("'data_dir'") }) {
            self.add(loaded.dataDirectories)
        }
        if needs.contains(where: { $0.contains("'cluster.id'") }), !cluster.hasSeveralClusters {
            self.add([Addition("cluster.id", "YOUR_CLUSTER_ID", comment: "from a broker's meta.properties")])
        }
        for case .approve(let gate) in plan.states.map(\.state.action) {
            self.mostApprovals = max(self.mostApprovals, gate.needed)
        }
        if plan.autonomy == .approve, cluster.watch.entryApprovers.isEmpty {
            self.add([Addition("watch.ask.from", "[role:\(Self.entryRole)]")])
            if !people.contains(where: { $0.roles.contains(Self.entryRole) }) {
                self.lacks.insert(.approver(.role(Self.entryRole)))
            }
        }
    }

    private var additions: [Addition] {
        var (ssh, services, channels, people, roles) = ([Addition](), [String](), [String](), [String](), [String]())
        for lack in self.lacks {
            switch lack {
            case .ssh:
                ssh = [
                    Addition("ssh.user", "selfheal"), Addition("ssh.identity_file", "id_ed25519"),
                    Addition("ssh.known_hosts", "known_hosts", comment: "'selfheal inventory scan-keys' fills it"),
                ]
            case .service(let name): services.append(name)
            case .channel(let name): channels.append(name)
            case .approver(.person(let name)): people.append("{ name: \(name) }")
            case .approver(.role(let role)): roles.append(role)
            }
        }
        for number in 1...self.mostApprovals where !roles.isEmpty {
            let (name, list) = ("operator\(number)", roles.sorted().joined(separator: ", "))
            people.append("{ name: \(name), unix_user: \(name), email: \(name)@example.com, roles: [\(list)] }")
        }
        var all = people.sorted().map { Addition("people", $0, isElement: true) } + ssh
        all += services.sorted().map { Addition("services.\($0)", "{ systemctl: \($0), sudo: true }") }
        return all + channels.sorted().map { Addition.channel($0) } + self.entries
    }
}
