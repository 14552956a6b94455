// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunCore
import RunPlan
package import RunVocabulary

/// Finds the output of the `ssh` probes of `probe`, `wait` and `verify` in a run's events.
///
/// A probe's effect does not name its step, so it is matched with the open steps that have such a probe.
package struct ShellChecks: Sendable {
    package struct Reading: Sendable {
        /// A step's check of one target, whose latest reading replaces the earlier ones.
        package struct Subject: Hashable, Sendable {
            package let step: StepKey
            package let target: NodeName?
        }

        package let subject: Subject
        package let command: String
        package let report: CommandReport
        /// The exit status, or the reason that there is none.
        package let result: String
    }

    /// The open steps with an `ssh` probe, each with its latest request.
    private var open: [(step: StepKey, request: ProbeRequest?)] = []
    private var pending: [RequestID: (step: StepKey, request: ProbeRequest)] = [:]
    private var commands: [EffectID: StepKey] = [:]

    package init() {}

    /// Returns the readings that an event brings.
    package mutating func readings(in event: RunEvent, causing effects: [RunEffect]) -> [Reading] {
        var (readings, current) = ([Reading](), StepKey?.none)
        if case .probed(let id, let reports, _) = event, let (step, request) = self.pending.removeValue(forKey: id) {
            readings = reports.compactMap { Reading($0, to: request, of: step) }
        } else if case .ended(let effect, _, _) = event {
            current = self.commands.removeValue(forKey: effect)
        }
        for effect in effects {
            switch effect {
            case .act(let action): self.commands[action.effect] = action.step
            case .note(.entered(let step, _, let label?)):
                guard case .ssh? = label.state.action.probe else { break }
                self.open.append((step, nil))
                current = step
            case .note(.left(let step, _, _)): self.open.removeAll { $0.step == step }
            case .probe(let id, let request):
                guard case .ssh = request.question, let index = self.position(asking: request, after: current) else {
                    break
                }
                self.open[index].request = request
                self.pending[id] = (self.open[index].step, request)
            default: break
            }
        }
        return readings
    }

    /// Prefers the step that the event concerns, then one that repeats its request, and then one that has not asked yet.
    private func position(asking request: ProbeRequest, after current: StepKey?) -> Int? {
        self.open.firstIndex { $0.step == current }
            ?? self.open.firstIndex {
                $0.request?.targets == request.targets && $0.request?.question == request.question
            }
            ?? self.open.firstIndex { $0.request == nil } ?? self.open.indices.last
    }
}

extension ShellChecks.Reading {
    fileprivate init?(_ answer: ProbeReport, to request: ProbeRequest, of step: StepKey) {
        func text(_ name: String) -> String {
            OutputText.kept(name, in: answer.facts) ?? ""
        }
        let question = answer.target.map(request.question(for:)) ?? request.question
        var report = CommandReport(.exited(status: 0), standardOutput: text("stdout"), standardError: text("stderr"))
        report.isOutputCut = answer.facts[OutputLimit.cutFact] != nil
        let result: String
        switch answer.facts["exit_status"] {
        case .int(let status)?: result = "exit status \(status)"
        case .unknown(let reason)?: result = reason
        default: result = text("problem")
        }
        guard !result.isEmpty else {
            return nil
        }
        self.init(
            subject: Subject(step: step, target: answer.target),
            command: question.text,
            report: report,
            result: result
        )
    }
}
