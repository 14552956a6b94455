// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunCore
import RunPlan
import RunReports
import RunVocabulary

/// Shows a retry in the form of a dry run.
extension RunPreview {
    /// The number of lines of one kind that a step lists.
    private static let retryLineLimit = 20

    init(of forecast: RetryForecast, in plan: Plan) {
        self.init(heading: "This preview uses the readings of the earlier run, and has contacted no host.")
        var lines = Dictionary(grouping: forecast.lines) { $0.step.path }
        for label in forecast.steps {
            let (key, state) = (label.key, label.state)
            let own = lines.removeValue(forKey: key.path) ?? []
            let isOrdinary = state.origin != .implied && !key.isUndo && !key.isFailureHandling
            guard !own.isEmpty || isOrdinary && !["set", "finish"].contains(state.action.verb) else {
                continue
            }
            let kind = own.isEmpty ? Self.kind(of: state, isPerformed: forecast.performed.contains(key.path)) : .skipped
            let depth = key.withoutCleanup.parts.count - 1
            var item = Item(kind, depth: depth, title: label.words.printable)
            item.add(own, listing: Self.retryLineLimit)
            // A loop that skips some iterations is still the heading of the others.
            if item.kind == .skipped, forecast.steps.contains(where: { $0.key.path.hasPrefix(key.path + "/") }) {
                item.kind = .group
            }
            self.items.append(item)
        }
        // Only fresh readings can lead to the remaining steps.
        for line in forecast.lines {
            if let own = lines.removeValue(forKey: line.step.path) {
                let state = plan[Plan.main].states.first { $0.step.text == line.step.path }
                var item = Item(.skipped, depth: 0, title: (state?.words ?? line.step.path).printable)
                item.add(own, listing: Self.retryLineLimit)
                self.items.append(item)
            }
        }
        let kinds = forecast.lines.map(\.kind.previewKind)
        let (sent, skipped) = (kinds.count { $0 == .change }, kinds.count { $0 == .skipped })
        let asked = kinds.count { $0 == .question }
        self.total = "\(sent) to send, \(skipped) to skip, \(asked == 0 ? "no question" : asked.counted("question"))."
        self.objections = forecast.lines.filter { $0.kind == .refused }.prefix(Self.retryLineLimit).map {
            "The retry would refuse \($0.folded($0.text))".printable
        }
        self.ending = "Probes, conditions and approvals run again, and the retry asks if they change this plan."
        self.maskCredentials()
    }

    /// Returns the kind of a step for which the retry has no command to send or to skip.
    private static func kind(of state: PlanState, isPerformed: Bool) -> PreviewKind {
        guard isPerformed, state.action.acting?.effect.isMutating != true else {
            return .skipped
        }
        return state.action.gate != nil ? .question : state.action.regions.isEmpty ? .assumed : .group
    }
}

extension RunPreview.Item {
    /// Adds the first lines of each kind; a question marks the step even though a change follows it.
    fileprivate mutating func add(_ lines: [RetryForecast.Line], listing limit: Int) {
        var counts: [RetryForecast.Line.Kind: Int] = [:]
        for line in lines {
            self.kind = max(self.kind, line.kind.previewKind)
            counts[line.kind, default: 0] += 1
            if counts[line.kind, default: 0] <= limit {
                self.details.append(
                    (line.kind.words + line.showingCommand(in: line.detail)).replacing("\n", with: " ").printable
                )
                let scripts = line.kind == .skipped ? [] : line.change?.action.inPreview.scripts ?? []
                self.blocks += scripts.map(\.printableLines).filter { !self.blocks.contains($0) }
            }
        }
        let omitted = counts.filter { $0.value > limit }.map { "\($0.key.words): \($0.value - limit) more" }
        self.details += omitted.sorted()
        if self.kind == .change, counts[.asked] != nil {
            self.kind = .question
        }
    }
}

extension RetryForecast.Line.Kind {
    fileprivate var previewKind: PreviewKind {
        switch self {
        case .skipped, .checked: .skipped
        case .asked: .question
        case .sent, .sentIfAgreed: .change
        case .refused: .failed
        }
    }

    fileprivate var words: String {
        switch self {
        case .skipped: "skipped"
        case .checked: "skipped after a check"
        case .asked: "asks first"
        case .sentIfAgreed: "to send if you agree"
        case .sent: "to send"
        case .refused: "refused"
        }
    }
}
