// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import RunActions
import RunCore
import RunPlan
package import RunReports
package import RunVocabulary

extension RunPreview {
    /// The most steps of `on_failure` and `finally` that the rollback names.
    private static let nameLimit = 4

    /// Condenses a dry run that has ended.
    package init(_ report: DryRunReport, at moment: Instant) {
        self.init(heading: Self.heading(of: report.binding, at: moment).printable)
        var rows = PreviewRows(report)
        for row in report.rows {
            rows.add(row)
        }
        let changes = report.entries.filter(\.isChange)
        (self.items, self.remarks, self.objections) = (rows.items, report.remarks, report.objections)
        self.rollback = changes.isEmpty ? nil : Self.rollback(of: changes, in: report)
        self.ending = (report.ending ?? "nothing more would happen").asSentence
        let hosts = Set(changes.compactMap(\.action?.target))
        let isExact = changes.allSatisfy { $0.conditions.isEmpty } && !hosts.contains(where: \.isPlaceholder)
        let known = hosts.count { !$0.isPlaceholder }
        // The preview of an approval checks no command, so the lack of an objection says nothing.
        let none = report.isOfStartedRun ? "" : ", no objection"
        let verdict = self.objections.isEmpty ? none : ", \(self.objections.count.counted("objection"))"
        self.lookedAt = report.isOfStartedRun ? moment.milliseconds : nil
        self.total =
            (changes.isEmpty ? "No changes" : changes.count.counted("change"))
            + (known == 0 ? "" : " on \(known.counted("host"))") + (isExact ? "" : ", depending on later results")
            + verdict + (report.isOfStartedRun ? "." : ". Nothing was changed.")
        self.maskCredentials()
    }

    private static func heading(of binding: RunBinding, at moment: Instant) -> String {
        let time = CivilDateTime(seconds: moment.milliseconds / 1_000)
        let cluster = binding.inventory.clusterName.isEmpty ? "" : " on \(binding.inventory.clusterName)"
        return "Dry run of \(binding.plan.runbook)\(cluster), \(time.dateText) \(time.timeText.prefix(5)) UTC, "
            + RequestSummary(of: binding).heading
    }

    private static func rollback(of changes: [DryRunReport.Entry], in report: DryRunReport) -> String {
        let plan = report.binding.plan
        var seen: Set<String> = []
        let undos = changes.compactMap { $0.step.flatMap(report.label) }.compactMap { label -> Undo? in
            guard let undo = label.state.undo, plan.undoesAnywhere, seen.insert(label.words).inserted else {
                return nil
            }
            return Undo(title: label.words, states: plan[undo].states)
        }
        let undone = Undo.inOrderOfRollback(undos).map(\.text)
        let later = [plan.onFailure, plan.finally].compactMap { $0 }.flatMap { plan[$0].states }
            .filter { plan.holds(in: $0) { $0.action.acting != nil } }.map { "'\($0.words)'" }
        let more = later.count > self.nameLimit ? " and \(later.count - self.nameLimit) more" : ""
        let parts = [
            undone.isEmpty ? nil : "these are undone, normally in this order: \(undone.joined(separator: ", "))",
            later.isEmpty ? nil : "these can run: \(later.prefix(self.nameLimit).joined(separator: ", "))\(more)",
        ].compactMap { $0 }
        let none = plan.hasCleanup ? "only the cleanups run" : "nothing is undone"
        return "After a failure, \(parts.isEmpty ? none : parts.joined(separator: "; then ")).".printable
    }
}

/// The undo of a step, for the sentence about the rollback.
private struct Undo {
    /// The length of the longest command that is named.
    private static let commandLimit = 72

    let title: String
    let states: [PlanState]

    /// Reverses the steps, but keeps a reload after the plain changes that directly precede it.
    ///
    /// The run decides that for each node, from what has happened there.
    static func inOrderOfRollback(_ undos: [Undo]) -> [Undo] {
        undos.reduce(into: []) { order, undo in
            let index = undo.states.contains(where: \.reloads) ? order.prefix(while: \.restores).count : 0
            order.insert(undo, at: index)
        }
    }

    private var restores: Bool {
        self.states.allSatisfy { $0.action.effect == .changes && !$0.reloads && !$0.isSafeInService }
    }

    var text: String {
        guard self.states.count == 1, case .run(let action) = self.states[0].action, action.file == nil,
            case .command(let words) = action.command, case let command = ShellWords.join(words.map(\.text)),
            command.count <= Self.commandLimit, !command.contains("${{"), !command.contains("\n")
        else {
            return "'\(self.title)'"
        }
        return "'\(self.title)' (by \(command))"
    }
}

extension String {
    fileprivate var asSentence: String {
        self.prefix(1).uppercased() + self.dropFirst() + (self.hasSuffix(".") ? "" : ".")
    }
}
