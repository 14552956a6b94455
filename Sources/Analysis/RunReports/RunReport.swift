// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
import RunPlan
package import RunVocabulary

/// A report of a run, built from its stored events and decisions.
package struct RunReport {

    /// The formatting options.
    package struct Manner {
        var isBrief: Bool
        /// Whether to show the time of day instead of the time since the start.
        var isAbsolute: Bool
        /// Whether an engine holds the store.
        var isDriven: Bool
        var width: Int
        /// Whether each step is followed by its key and its expressions.
        package var showsExpressions = false

        package init(isBrief: Bool, isAbsolute: Bool, isDriven: Bool, width: Int) {
            self.isBrief = isBrief
            self.isAbsolute = isAbsolute
            self.isDriven = isDriven
            self.width = width
        }
    }

    package let journal: RunJournal
    private var labels: [StepKey: StepLabel] = [:]

    private var binding: RunBinding { self.journal.binding }
    private var state: RecordedState { self.journal.state }

    package var run: RunID { self.binding.run }

    package init(_ journal: RunJournal) {
        self.journal = journal
        for entry in journal.entries {
            for case .note(.entered(let key, _, let label)) in entry.effects {
                self.labels[key] = label
            }
        }
    }

    func label(of step: StepKey) -> StepLabel? {
        self.labels[step]
    }

    /// Returns the name of a step that was entered, with its iteration.
    package func name(of step: StepKey) -> String {
        self.labels[step]?.caption ?? step.text
    }

    package func text(requestedAt: Instant, planDigest: String, trigger: String? = nil, _ style: Manner) -> String {
        let start = self.journal.entries.first?.event.moment
        var lines = [
            "run          \(self.run)",
            "runbook      \(self.binding.plan.runbook): \(self.binding.plan.title)",
            "requested    by \(self.binding.requestedBy) at \(CalendarText.utc(requestedAt))",
            "started      \(start.map { CalendarText.utc($0) } ?? "not yet")",
            "cluster      \(self.binding.inventory.clusterName)",
            "plan         \(planDigest)",
        ]
        if let revision = self.binding.revision {
            lines.append("commit       \(revision.text)")
        }
        if let trigger {
            lines.append("trigger      \(trigger.printable)")
        }
        let parameters = self.binding.shownParameters.map { "\($0.name)=\($0.text.printable)" }
        if !parameters.isEmpty {
            lines.append("parameters   \(parameters.joined(separator: ", "))")
        }
        let settings = (self.binding.plan.settings ?? []).map { "\($0.name)=\($0.value.text)" }
        if !settings.isEmpty {
            lines.append("settings     \(settings.joined(separator: ", "))")
        }
        let verb = self.state.gap == nil ? "continue" : "end"
        let resumeHint = style.isDriven ? "" : "; interrupted, \(verb) it with 'selfheal resume \(self.run)'"
        let left = LeftInDoubt(
            run: self.run,
            runbook: self.binding.plan.runbook,
            doubts: self.state.outcome == nil ? [] : self.state.position.doubts
        )
        lines.append("outcome      \(self.state.outcome?.rawValue ?? "unfinished: \(self.status)\(resumeHint)")")
        if !left.doubts.isEmpty {
            lines.append("in doubt     \(left.text)")
        }
        lines.append("")
        let origin = start ?? requestedAt
        let timeline = self.timeline(width: style.width).filter { !style.isBrief || $0.weight != .detail }
        for line in style.showsExpressions ? timeline.flatMap(\.withSource) : timeline {
            lines.append(style.isAbsolute ? line.textWithTimestamp : line.text(since: origin))
        }
        return lines.joined(separator: "\n")
    }

    /// Returns the whole timeline, with the last lines of each command's output.
    package func timeline(width: Int) -> [Timeline.Line] {
        var timeline = Timeline(of: self.run, width: width)
        timeline.shownOutput = .all
        return self.journal.entries.flatMap { timeline.lines(for: $0) }
    }

    /// Describes what an unfinished run is waiting for.
    private var status: String {
        guard self.state.gap == nil else {
            return "this version cannot continue it"
        }
        if let doubt = self.state.position.doubts.first {
            return "in doubt at \(self.name(of: doubt.step)); resolve it with 'selfheal settle'"
        }
        if let gate = self.state.openGates.first {
            return "waiting for \(gate.kind.noun) at \(self.name(of: gate.step))"
        }
        if self.state.runningSteps.isEmpty, case let nodes = self.state.position.awaitedNodes, !nodes.isEmpty {
            return "waiting for \(nodes.abbreviatedList) to be back"
        }
        return "at \(self.state.runningSteps.last.map(self.name) ?? "the start")"
    }

    /// The journal's records, each with the lines for its effects.
    package var records: JSON {
        var timeline = Timeline(of: self.run)
        let records = self.journal.entries.map { entry -> JSON in
            let record = entry.event.record
            let body = (try? JSON(parsing: record.body, limits: .ofStoredData)) ?? .null
            let notes = entry.effects.flatMap { timeline.lines(for: $0, at: record.at) }.map { JSON.string($0.text) }
            return .object(
                [
                    JSONMember("kind", .string(record.kind)), JSONMember("at", .int(record.at.milliseconds)),
                    JSONMember("body", body), JSONMember("then", .array(notes)),
                ] + (entry.gap.map { [JSONMember("gap", .string($0))] } ?? [])
            )
        }
        return .array(records)
    }
}
