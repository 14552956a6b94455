// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunCore
import RunExecutor
import RunPorts
import RunReports
import RunVocabulary
import Synchronization

/// Prints the progress of a run to standard error.
final class ProgressPrinter: RunObserver {
    private struct Stream: Hashable {
        var effect: EffectID
        var isError: Bool
    }

    private struct State {
        var timeline: Timeline?
        var startedAt: Instant?
        /// The buffered text of unterminated lines.
        var unfinished: [Stream: String] = [:]
    }

    /// The maximum displayed length of a line.
    ///
    /// A command may print megabytes without a newline.
    private static let maxLineLength = 4_096

    private let state = Mutex(State())
    private let isQuiet: Bool
    private let usesColour = Terminal.usesColour(on: STDERR_FILENO)

    private let showsExpressions: Bool

    /// Whether each step has one line, with its result.
    private let isBrief: Bool

    init(isQuiet: Bool, showsExpressions: Bool = false, isBrief: Bool = false) {
        self.isBrief = isBrief
        self.showsExpressions = showsExpressions
        self.isQuiet = isQuiet
    }

    /// Measures elapsed time from the original start of a resumed run.
    func count(from start: Instant) {
        self.state.withLock { $0.startedAt = start }
    }

    func happened(_ event: RunEvent, in run: RunID) {
        if case .ended(let effect, _, _) = event {
            self.finishLines(of: effect, in: run)
        }
        self.print(run) { $0.lines(for: event).filter { !self.isBrief || $0.weight != .detail } }
    }

    func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {
        switch effect {
        // Without these lines, a quiet run would seem to hang, or to have ended cleanly.
        case .note(.summary(let summary)) where !summary.leftovers.isEmpty || summary.toleratedFailure != nil:
            self.print(run, evenIfQuiet: true) { $0.lines(for: effect, at: moment) }
        case .note(.paused):
            self.print(run, evenIfQuiet: true) { $0.lines(for: effect, at: moment) }
        case .note(.entered) where self.isBrief:
            self.print(run) { $0.lines(for: effect, at: moment).filter { TimelineMark(startOf: $0.text) == .heading } }
        case .note(.left(_, .skipped, _)) where self.isBrief, .note(.waiting) where self.isBrief:
            self.print(run) { $0.lines(for: effect, at: moment).filter { $0.weight == .alarm } }
        // The first line of a step with a `when` comes with its next effect.
        default:
            self.print(run) {
                $0.lines(for: effect, at: moment).filter { !self.isBrief || TimelineMark(startOf: $0.text) != .started }
            }
        }
    }

    func printed(_ output: CommandOutput, in run: RunID) {
        guard !self.isQuiet, !self.isBrief else {
            return
        }
        let stream = Stream(effect: output.effect, isError: output.isError)
        let (lines, host) = self.state.withLock { state -> ([Substring], NodeName?) in
            let text = ((state.unfinished[stream] ?? "") + output.text).utf8
            let end = text.lastIndex(of: UInt8(ascii: "\n")).map { text.index(after: $0) } ?? text.startIndex
            state.unfinished[stream] =
                end == text.endIndex ? nil : String(Substring(text[end...]).suffix(Self.maxLineLength))
            var lines = Substring(text[..<end]).plainOutput.split(separator: "\n", omittingEmptySubsequences: false)
            if lines.last?.isEmpty == true { lines.removeLast() }
            lines.removeAll { state.timeline?.shows($0, of: output.effect) == false }
            return (lines, state.timeline?.target(of: output.effect))
        }
        // Align the text before the bar with the timestamps above it, unless the host name is longer.
        let name = host?.text ?? ""
        let margin = String(repeating: " ", count: max(1, 14 - name.count)) + name
        for line in lines {
            Terminal.printMessage("\(margin) │ \(line.prefix(Self.maxLineLength))")
        }
    }

    /// Forgets the run that it has printed so far.
    func reset() {
        self.state.withLock { $0 = State() }
    }

    /// Prints a command's last lines if they have no newline.
    private func finishLines(of effect: EffectID, in run: RunID) {
        for isError in [false, true]
        where self.state.withLock({ $0.unfinished[Stream(effect: effect, isError: isError)] != nil }) {
            self.printed(CommandOutput(effect: effect, isError: isError, text: "\n"), in: run)
        }
    }

    private func print(_ run: RunID, evenIfQuiet: Bool = false, _ lines: (inout Timeline) -> [Timeline.Line]) {
        let texts = self.state.withLock { state -> [String] in
            var timeline = state.timeline ?? Timeline(of: run, width: Terminal.width(of: STDERR_FILENO))
            state.timeline = nil
            timeline.shownOutput = .resumed
            timeline.showsScope = false
            let timelineLines = lines(&timeline)
            state.timeline = timeline
            state.startedAt = state.startedAt ?? timelineLines.first?.at
            guard !self.isQuiet || evenIfQuiet else {
                return []
            }
            return (self.showsExpressions ? timelineLines.flatMap(\.withSource) : timelineLines).map { line in
                self.coloured(line.text(since: state.startedAt ?? line.at).printableLines, line.weight)
            }
        }
        for text in texts {
            Terminal.printMessage(text)
        }
    }

    private func coloured(_ text: String, _ weight: Timeline.Weight) -> String {
        guard self.usesColour else {
            return text
        }
        switch weight {
        case .main: return text
        case .detail: return "\u{1B}[2m\(text)\u{1B}[0m"
        case .alarm: return "\u{1B}[33m\(text)\u{1B}[0m"
        }
    }
}
