// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The findings of a dry run that speak against its assumptions, and the commands that overlap.
struct DryRunFindings: Sendable {
    struct Finding: Sendable {
        enum Kind: Sendable {
            /// An `ensure`, a `require`, a branch that only fails, or a wait that no change precedes.
            case falseGuard
            /// A condition that the run's own commands are meant to make true.
            case falseResult
            /// A read that fails now, and that an earlier change elsewhere may affect.
            case mayChange
            /// One that succeeds now.
            case passesForNow
            case cannotStart
            /// A step that cannot start, and without which the run can succeed.
            case needNotStart
            case runCannotStart
        }

        let kind: Kind
        let step: String
        let reason: String
        /// Whether the condition is unknown rather than false.
        let isUnknown: Bool
        var places: [NodeName] = []

        var text: String {
            let isOpen = self.kind == .mayChange || self.kind == .passesForNow
            let place = self.places.isEmpty ? "" : "on \(self.places.abbreviatedList), "
            let reason = self.reason.maskingCredentials
            return "\(self.step): \(place)\(reason)\(isOpen ? ", but the earlier changes may affect it" : "")"
        }
    }

    /// The number of different obstacles that one step lists.
    private static let obstacleLimit = 5

    private var findings: [Finding] = []
    /// The widest overlap of each set of steps.
    private var overlaps: [(steps: String, hosts: [NodeName])] = []

    /// Keeps the first finding of each kind at each step, because a loop repeats them.
    mutating func add(_ kind: Finding.Kind, at step: String, _ reason: String, isUnknown: Bool = false) {
        if !self.findings.contains(where: { $0.kind == kind && $0.step == step }) {
            self.findings.append(Finding(kind: kind, step: step, reason: reason, isUnknown: isUnknown))
        }
    }

    /// Keeps each different obstacle of a step with all its hosts, so that one fault does not hide another.
    mutating func add(_ kind: Finding.Kind, at step: String, on place: NodeName?, obstacle: String) {
        let own = self.findings.indices.filter { self.findings[$0].kind == kind && self.findings[$0].step == step }
        let places = place.map { [$0] } ?? []
        if let index = own.first(where: { self.findings[$0].reason == obstacle }) {
            let known = self.findings[index].places
            self.findings[index].places += places.filter { !known.contains($0) }
        } else if own.count < Self.obstacleLimit {
            self.findings.append(Finding(kind: kind, step: step, reason: obstacle, isUnknown: false, places: places))
        }
    }

    mutating func addOverlap(of steps: String, on hosts: [NodeName]) {
        guard let index = self.overlaps.firstIndex(where: { $0.steps == steps }) else {
            self.overlaps.append((steps, hosts))
            return
        }
        if hosts.count > self.overlaps[index].hosts.count {
            self.overlaps[index].hosts = hosts
        }
    }

    private func texts(_ kinds: Finding.Kind...) -> [String] {
        self.findings.filter { kinds.contains($0.kind) }.map(\.text)
    }

    private var overlapTexts: [String] {
        self.overlaps.map { "\($0.steps) on \($0.hosts.abbreviatedList)" }
    }

    /// The reason that no success can be predicted, or `nil`.
    var objection: String? {
        let guards = self.texts(.falseGuard).count
        let steps = Set(self.findings.filter { $0.kind == .cannotStart }.map(\.step)).count
        let unknown = self.findings.count { $0.kind == .falseGuard && $0.isUnknown }
        let value = unknown == 0 ? "false" : unknown == guards ? "unknown" : "false or unknown"
        let start = self.texts(.runCannotStart).isEmpty ? [] : ["the run cannot start now"]
        let parts: [String] =
            (guards == 0 ? [] : ["\(guards.counted("guard")) \(guards == 1 ? "is" : "are") \(value) now"])
            + (steps == 0 ? [] : ["\(steps.counted("step")) cannot start now"])
        return start.isEmpty && parts.isEmpty ? nil : (start + parts).joined(separator: ", and ")
    }

    var objections: [String] { self.texts(.runCannotStart, .falseGuard, .cannotStart) }

    /// The findings that a reviewer should know; the expected result of a change is none.
    var remarks: [String] {
        self.texts(.mayChange, .passesForNow, .needNotStart) + self.overlapTexts.map { "at the same time: \($0)" }
    }

    var lines: [String] {
        [
            self.findings.filter { [.falseGuard, .falseResult, .mayChange].contains($0.kind) }.map {
                "  \($0.isUnknown ? "unknown:  " : "false now:") \($0.text)"
            },
            self.texts(.runCannotStart, .cannotStart, .needNotStart).map { "  blocked:   \($0)" },
            self.overlapTexts.map { "  at once:   \($0)" },
        ].flatMap { $0 }
    }

    var members: [JSONMember] {
        [
            JSONMember("false_now", .array(self.texts(.falseGuard, .falseResult, .mayChange).map { .string($0) })),
            JSONMember("blocked", .array(self.texts(.runCannotStart, .cannotStart, .needNotStart).map { .string($0) })),
            JSONMember("at_once", .array(self.overlapTexts.map { .string($0) })),
        ]
    }
}
