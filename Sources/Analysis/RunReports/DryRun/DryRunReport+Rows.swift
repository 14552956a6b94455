// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunCore
import RunPlan
package import RunVocabulary

/// The parts of the short preview, which shows titles and values, and no expressions.
extension DryRunReport {
    /// One thing that a visit of a step would do, or has been seen to do.
    package struct Row: Sendable {
        package enum Purpose: Sendable { case action, check, result, answer, ending }

        package internal(set) var kind: PreviewKind
        package let step: StepKey
        package var purpose = Purpose.action
        package var hosts: [NodeName] = []
        package var text = ""
        /// Texts whose lines must be kept, such as a script or a diff.
        package var blocks: [String] = []
        /// The undecided conditions on which it depends, outermost first.
        package internal(set) var conditions: [OpenCondition] = []
    }

    /// The length of the longest condition that a wait shows.
    private static let conditionLimit = 80

    package func label(of key: StepKey) -> StepLabel? {
        self.narration.label(of: key)
    }

    /// Folds away the expressions that stand for values which only the run will know.
    private func shown(_ text: String, at step: StepKey, as unknown: String = "<known later>") -> String {
        let text = self.state(of: step)?.replacingPlaceholders(in: text, with: unknown) ?? text
        return self.isOfStartedRun ? text : text.replacing(self.binding.run.text, with: "<run id>")
    }

    mutating func addRow(of act: Action, _ fate: Fate, under conditions: [OpenCondition], details: [String]) {
        let (text, scripts) = act.inPreview
        let kind: PreviewKind =
            switch fate {
            case .assumed: act.effectClass.isMutating ? .change : .assumed
            case .executed: .passed
            case .refused: .failed
            }
        var row = Row(kind: kind, step: act.step, text: self.shown(text, at: act.step))
        row.hosts = act.target.map { [$0.isPlaceholder ? "nodes chosen later" : $0] } ?? []
        let diff = details.filter { !$0.hasPrefix("  ") || act.setting.file != nil }
        row.blocks = scripts + (diff.isEmpty ? [] : [diff.joined(separator: "\n")])
        row.conditions = conditions
        self.rows.append(row)
    }

    mutating func addRow(of gate: Gate, under conditions: [OpenCondition]) {
        var row = Row(kind: .question, step: gate.step, text: gate.awaited, conditions: conditions)
        let lines = self.shown(gate.question, at: gate.step, as: "…").split(separator: "\n")
        let message = lines.filter { !$0.allSatisfy { $0 == "…" || $0 == " " } }.joined(separator: "\n")
        row.blocks = message.contains("\n") ? [message] : []
        self.rows.append(row)
        if row.blocks.isEmpty, !message.isEmpty, message != self.label(of: gate.step)?.words {
            self.rows.append(
                Row(
                    kind: .question,
                    step: gate.step,
                    purpose: .result,
                    text: "“\(message)”",
                    conditions: conditions
                )
            )
        }
    }

    /// Adds an assumption; of a called runbook, only the waits and the checks of commands are shown.
    mutating func addRow(of assumption: Assumption, under conditions: [OpenCondition]) {
        var row = Row(kind: .assumed, step: assumption.step, conditions: conditions)
        switch assumption.kind {
        case .wait(let order, let until, _):
            (row.hosts, row.text) = (order.knownTargets, "waits: \(order.briefText)")
            // The name of such a probe does not say what is awaited.
            if case .generic = order.question, until.count <= Self.conditionLimit {
                row.text += ", until \(until)"
            }
        case .verification(let order): (row.purpose, row.text) = (.check, "then checks: \(order.briefText)")
        case .pause(let length): row.text = length.map { "pauses for \($0)" } ?? "pauses"
        case _ where self.isInCall(assumption.step): return
        case .probe(let order): (row.hosts, row.text) = (order.knownTargets, order.briefText)
        case .check where self.state(of: assumption.step)?.check?.form == .ensure: break
        case .ending(let outcome, _) where !outcome.isEarly:
            (row.purpose, row.text) = (.ending, "End the run as \(outcome.rawValue)")
        case .check, .inputs, .ending, .repetition: return
        }
        row.text = self.shown(row.text, at: row.step)
        self.rows.append(row)
    }

    /// The reasons that the run would not succeed now.
    package var objections: [String] {
        let refusals = self.entries.compactMap { entry -> String? in
            guard let act = entry.action, case .refused(let reason) = entry.fate else { return nil }
            return "\(self.name(of: act.step)) on \(act.target?.text ?? "this machine") is refused: \(reason)"
        }
        let found = refusals + self.findings.objections + self.shortages
        let isUnexplained = found.isEmpty && self.outcome?.isEarly != false && !self.isPartial
        return (isUnexplained ? [self.firstFailure ?? self.ending ?? "the dry run did not end"] : found).map(
            \.printable
        )
    }

    /// The findings that are not objections.
    package var remarks: [String] {
        let notes = self.entries.filter { $0.kind == .note && $0.step == nil }.map(\.brief)
        let unchecked = self.entries.count { $0.fate == .assumed(isChecked: false) && $0.isChange }
        let refusal =
            "the run may still refuse \(unchecked.counted("change")) if the cluster's health makes that unsafe"
        let others: [String?] = [
            // The preview of an approval checks no change, and says so itself.
            unchecked == 0 || self.isOfStartedRun ? nil : refusal,
            self.hasSkippedLookups ? "not all logins and later probes were tried, because they took too long" : nil,
            self.hasSkippedRead
                ? "with --run-reads, these are executed too: \(self.skippedReads.joined(separator: "; "))" : nil,
        ]
        return (notes + self.findings.remarks + others.compactMap { $0 }).map(\.printable)
    }
}

extension Action {
    /// The command as every preview shows it, and the scripts that this text only counts.
    package var inPreview: (text: String, scripts: [String]) {
        var scripts: [String] = []
        func folded(_ text: String) -> String {
            guard case let count = text.split(separator: "\n").count, count > 1 else {
                return String(text.prefix { $0 != "\n" })
            }
            scripts.append(text)
            return "<script of \(count) lines>"
        }
        let command: Action.Command =
            switch self.command {
            case .arguments(let words): .arguments(words.map { $0.contains("\n") ? folded($0) : $0 })
            case .script(let text, let environment) where self.setting.file == nil:
                .script(text: folded(text), environment: environment)
            case .script, .request: self.command
            }
        let setting = self.setting.details.joined(separator: ", ")
        let text =
            self.setting.file?.line(with: self.setting) ?? command.text + (setting.isEmpty ? "" : "  (\(setting))")
        return (text, scripts)
    }
}

extension DryRunReport.Entry {
    /// Whether it is a command that would be sent, and would change something.
    package var isChange: Bool {
        guard case .assumed = self.fate else { return false }
        return self.action?.effectClass.isMutating == true && !self.changesNothing
    }
}

extension ProbeRequest {
    fileprivate var knownTargets: [NodeName] { self.targets.filter { !$0.isPlaceholder } }

    fileprivate var briefText: String {
        let question = self.targets.first.map(self.question(for:)) ?? self.question
        guard case .generic(let call) = question else {
            return question.text
        }
        let arguments = call.descriptor.arguments.compactMap { argument -> String? in
            guard let value = call.texts[argument.name], !value.contains("\n") else { return nil }
            let isShared = self.targets.allSatisfy { target in
                if case .generic(let own) = self.question(for: target) {
                    own.texts[argument.name] == value
                } else {
                    true
                }
            }
            return "\(argument.name) \(isShared ? value : "<each node's own>")"
        }
        return question.text + (arguments.isEmpty ? "" : " (\(arguments.joined(separator: ", ")))")
    }
}
