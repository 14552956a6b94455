// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
package import RunVocabulary

/// The closing summary, and the whole report as JSON.
extension DryRunReport {
    /// The most approvals and refusals that the summary names.
    private static let nameLimit = 3

    private var commands: [Entry] {
        self.entries.filter { $0.kind == .command }
    }

    /// The commands that no guard rail refuses.
    private var admitted: [Entry] {
        self.commands.filter { $0.refusal == nil }
    }

    private var hosts: [NodeName] {
        var seen: Set<NodeName> = []
        return self.admitted.compactMap(\.action?.target).filter { !$0.isPlaceholder && seen.insert($0).inserted }
    }

    private var uncheckedCount: Int {
        self.commands.count { $0.fate == .assumed(isChecked: false) }
    }

    private static func list(_ names: [String]) -> String {
        let more = names.count > self.nameLimit ? "; and \(names.count - self.nameLimit) more" : ""
        return names.isEmpty ? "none" : names.prefix(self.nameLimit).joined(separator: "; ") + more
    }

    private var duration: String {
        guard self.hasAssumed || self.outcome?.isEarly != false else {
            return "about as long as this dry run"
        }
        let longest = PlanPreview(of: self.binding).longest
        return (self.pauses == .zero ? "" : "\(self.pauses) of pauses; ")
            + (longest == PlanPreview.endless ? "no time limit" : "at most \(longest), if every step takes its longest")
    }

    package var summary: [String] {
        let (admitted, plan) = (self.admitted, self.binding.plan)
        let places = [
            self.hosts.isEmpty ? nil : self.hosts.abbreviatedList,
            admitted.contains { $0.action?.isLocal != false } ? "this machine" : nil,
            admitted.contains { $0.action?.target?.isPlaceholder == true }
                ? "nodes that are chosen during the run" : nil,
        ].compactMap { $0 }
        let counts = [
            ("changing", admitted.count { $0.action?.effectClass.isMutating == true }),
            ("cleanup", admitted.count { $0.step.flatMap(self.role) == .cleanup }),
            (
                "in finally",
                admitted.count { $0.step?.names.dropLast().contains("finally") == true }
            ),
            ("conditional", admitted.count { !$0.conditions.isEmpty }),
            ("with placeholders", admitted.count { $0.action?.hasPlaceholder == true }),
            ("reading and executed", admitted.count { $0.fate == .executed }),
        ].filter { $0.1 > 0 }.map { "\($0.1) \($0.0)" }
        let refusals = self.commands.compactMap { entry in
            entry.refusal.flatMap { _ in entry.action }.map {
                "\(self.name(of: $0.step)) on \($0.target?.text ?? "this machine")"
            }
        }
        let unchecked = self.uncheckedCount == 0 ? "" : "; \(self.uncheckedCount.counted("command")) not checked"
        let hasFailureSteps = plan.onFailure != nil || plan.undoesAnywhere
        let lines: [String?] = [
            "dry run: \(self.ending ?? "nothing more would happen")",
            "  hosts:     \(places.isEmpty ? "none" : places.joined(separator: "; "))",
            "  commands:  \(admitted.count)\(counts.isEmpty ? "" : " (\(counts.joined(separator: ", ")))")",
            "  approvals: \(Self.list(self.approvals))",
            "  refusals:  \(refusals.isEmpty && !unchecked.isEmpty ? "none found" : Self.list(refusals))\(unchecked)",
            self.failedLogins.isEmpty ? nil : "  logins:    failed on \(self.failedLogins.abbreviatedList)",
            self.findings.lines.isEmpty ? nil : self.findings.lines.joined(separator: "\n"),
            self.hasSkippedLookups
                ? "  lookups:   not all logins and later probes were tried, because they took too long" : nil,
            "  duration:  \(self.duration)",
            plan.liveOnlyChecks.map { "  not tried: \($0)" },
            self.hasAssumed && self.outcome?.isEarly == false && hasFailureSteps
                ? "'selfheal plan' also shows the steps that follow a failure." : nil,
            self.hasSkippedRead
                ? "With --run-reads, the dry run executes these steps and decides on their results: \(Self.list(self.skippedReads))"
                : nil,
        ]
        return lines.compactMap { $0?.printableLines }
    }

    package var json: JSON {
        let longest = PlanPreview(of: self.binding).longest
        let isRefuted = self.outcome?.isEarly == false && self.findings.objection != nil
        let outcome = isRefuted ? nil : self.outcome
        let summary = [
            JSONMember("hosts", .array(self.hosts.map { .string($0.text) })),
            JSONMember("commands", .int(Int64(self.admitted.count))),
            JSONMember("approvals", .int(Int64(self.approvals.count))),
            JSONMember("refusals", .int(Int64(self.commands.count - self.admitted.count))),
            JSONMember("not_checked", .int(Int64(self.uncheckedCount))),
            JSONMember("failed_logins", .array(self.failedLogins.map { .string($0.text) })),
            JSONMember("pauses_ms", .int(self.pauses.count)),
            JSONMember("worst_ms", longest == PlanPreview.endless ? .null : .int(longest.count)),
        ]
        return .object([
            JSONMember("runbook", .string(self.binding.plan.runbook)),
            JSONMember("outcome", outcome.map { .string($0.rawValue) } ?? .null),
            JSONMember("assumed", .bool(self.hasAssumed)),
            JSONMember("ending", self.ending.map { .string($0) } ?? .null),
            JSONMember("summary", .object(summary + self.findings.members)),
            JSONMember("entries", .array(self.entries.map(self.json(of:)))),
        ])
    }

    private func json(of entry: Entry) -> JSON {
        var members = [
            JSONMember("kind", .string(entry.kind.rawValue)),
            JSONMember("step", entry.step.map { .string($0.text) } ?? .null), JSONMember("text", .string(entry.text)),
            JSONMember("assumed", .bool(entry.isAssumed)),
            JSONMember("conditions", .array(entry.conditions.map { .string($0) })),
        ]
        if let act = entry.action {
            members += [
                JSONMember("target", act.target.map { .string($0.text) } ?? .null),
                JSONMember("command", .string(self.presentable(act.setting.file?.summary ?? act.command.text))),
                JSONMember("effect", .string(act.effectClass.rawValue)),
                JSONMember("executed", .bool(entry.fate == .executed)),
                JSONMember("guard_rails_checked", .bool(entry.fate != .assumed(isChecked: false))),
                JSONMember("refusal", entry.refusal.map { .string($0.maskingCredentials) } ?? .null),
            ]
        }
        return .object(members)
    }
}

extension DryRunReport.Entry {
    fileprivate var refusal: String? {
        if case .refused(let reason) = self.fate { reason } else { nil }
    }
}
