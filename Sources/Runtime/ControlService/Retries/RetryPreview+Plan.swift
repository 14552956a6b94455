// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunActions
import RunCore
import RunPlan
import RunReports
import RunVocabulary

extension RetryPreview {
    /// The number of lines of each list.
    fileprivate static let lineLimit = 200

    init(of retry: RetryPlan, _ forecast: RetryForecast, isStartingOver: Bool) {
        let (binding, state) = (retry.journal.binding, retry.journal.state)
        let step = binding.names(ofPlaces: retry.lastStep.map { [$0.text] } ?? []).first.map { " at \($0)" } ?? ""
        let ending =
            "ended as \(state.outcome?.rawValue ?? "")\(step)\(state.reason.isEmpty ? "" : ": \(state.reason)")"
        self.init(run: binding.run.text, runbook: binding.plan.runbook, ending: ending.printableLines)
        self.steps = retry.reachedSteps.map(\.text)
        let regions = binding.plan.regions.filter { $0.role != .undo && $0.role != .cleanup }
        let titles = Dictionary(regions.flatMap(\.states).map { ($0.step.text, $0.words.printable) }) { first, _ in
            first
        }
        self.stepTitles = Dictionary(self.steps.map { ($0, titles[$0] ?? $0) }) { first, _ in first }
        self.lastStep = retry.lastStep?.text
        func lines(_ prefixes: [RetryForecast.Line.Kind: String]) -> [String] {
            Self.limited(
                forecast.lines.compactMap { line in prefixes[line.kind].map { $0 + line.showingCommand(in: line.text) }
                }
            )
        }
        self.skipped = lines([.skipped: ""])
        self.checked = lines([.checked: "checks ", .asked: "asks about ", .refused: "refuses "])
        self.sent = lines([.sent: "", .sentIfAgreed: "if you agree, "])
        self.hasCertainQuestion = forecast.willAsk
        self.question = forecast.question.map {
            PreviewQuestion(id: $0.id, text: $0.text.printableLines, offersSkip: $0.offersSkip)
        }
        let later = isStartingOver ? [] : retry.laterChanges
        self.laterChanges = Self.limited(
            zip(later, binding.names(ofPlaces: later.map(\.place))).map { command, name in
                "\(name)\(command.target.map { " on \($0)" } ?? ""): \(command.summary.abridged)"
            }
        )
    }

    fileprivate static func limited(_ lines: [String]) -> [String] {
        lines.prefix(self.lineLimit).map { $0.replacing("\n", with: " ").printable }
            + (lines.count > self.lineLimit ? ["and \(lines.count - self.lineLimit) more"] : [])
    }
}

extension RetryForecast {
    /// Describes each step that the retry would send and that no undo can take back.
    func irreversibleSteps(in plan: Plan) -> [String] {
        let lines = self.lines.filter { $0.kind == .sent || $0.kind == .sentIfAgreed }
        var steps = Dictionary(grouping: lines) { $0.step.path }
        let labels = Dictionary(self.steps.map { ($0.key.path, $0) }) { first, _ in first }
        let texts = lines.compactMap { line -> String? in
            let path = line.step.path
            guard let own = steps.removeValue(forKey: path),
                let state = labels[path]?.state ?? plan[Plan.main].states.first(where: { $0.step.text == path }),
                plan.holds(in: state, { $0.action.acting?.effect.endangersData == true && $0.undo == nil })
            else {
                return nil
            }
            let changes = own.compactMap(\.change)
            let (hosts, repeats) = (Self.hosts(of: changes), changes.filter(\.isRepeat))
            let place = Self.hosts(of: repeats) == hosts ? "" : Self.hosts(of: repeats)
            let warning = ". It was tried before\(place), so what it did then may be done twice"
            return "'\(labels[path]?.words ?? state.words)'\(hosts)\(repeats.isEmpty ? "" : warning)."
        }
        return RetryPreview.limited(texts)
    }

    private static func hosts(of changes: [Change]) -> String {
        let hosts = Set(changes.compactMap(\.action.target).filter { !$0.isPlaceholder }).sorted()
        return hosts.isEmpty ? "" : " on \(hosts.abbreviatedList)"
    }
}

extension RetryForecast.Line {
    /// Replaces the summary of its command with the text that a dry run shows, and folds expressions away.
    func showingCommand(in text: String) -> String {
        let whole = self.change.map {
            text.replacing(": \($0.quotation)", with: ": \($0.action.inPreview.text)", maxReplacements: 1)
        }
        return self.folded(whole ?? text)
    }
}

extension RunbookVersion {
    /// Returns the removed and added lines, or the changed steps if only a called runbook differs.
    func difference(from old: RunbookVersion) -> [String] {
        let (before, after) = (
            old.source.split(whereSeparator: \.isNewline), self.source.split(whereSeparator: \.isNewline)
        )
        let changes = after.difference(from: before).map { change -> (line: Int, text: String) in
            switch change {
            case .remove(let line, let text, _): (line, "- \(text)")
            case .insert(let line, let text, _): (line, "+ \(text)")
            }
        }
        guard changes.isEmpty else {
            return RetryPreview.limited(
                changes.sorted { ($0.line, $1.text.prefix(1)) < ($1.line, $0.text.prefix(1)) }.map(\.text)
            )
        }
        let steps = Set(self.plan.states.map { StepContent($0.state) }).symmetricDifference(
            old.plan.states.map { StepContent($0.state) }
        )
        return RetryPreview.limited(
            Set(steps.map(\.step)).sorted().map { "~ step '\($0)', in its file or in a called runbook" }
        )
    }
}

/// The parts of a step that its author writes, without those that the daemon adjusts for a triggered run.
private struct StepContent: Hashable {
    let step: StepName
    let verb: String
    var conditions: [String?]
    var command: [String] = []

    init(_ state: PlanState) {
        (self.step, self.verb) = (state.step, state.action.verb)
        self.conditions = [state.when?.text, state.action.acting?.verify?.expect.text, state.require?.text ?? "true"]
        switch state.action {
        case .run(let action):
            self.conditions += [action.targets?.nodes.text, action.input?.text]
            self.command = action.scriptArguments.map(\.text) + (action.scriptFile?.neighbourTexts ?? [])
            switch action.command {
            case .service(let name, let verb): self.command += [name, verb.rawValue]
            case .command(let words): self.command += words.map(\.text)
            case .script(let text, let environment): self.command += [text] + environment.map(\.value.text)
            }
        case .request(let action): self.command = [action.url.text]
        case .wait(let action): self.command = [action.until.text]
        default: break
        }
    }
}
