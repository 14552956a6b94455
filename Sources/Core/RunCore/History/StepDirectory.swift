// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Finds the steps that a key or the id of a command names, without a machine.
struct StepDirectory {
    /// A step of the plan, or the undo or cleanup of one.
    struct Entry {
        let id: StateID
        /// The loops, `parallel` steps and calls around it, each with the number of parts of its key.
        var around: [(parts: Int, id: StateID)] = []
        /// The number of parts of the key of the undo or cleanup that it is, or is inside.
        var reversalParts: Int?
    }

    /// The most attempts that are tried if the id of a command was cut before its number.
    private static let attemptLimit = 100

    private let binding: RunBinding
    /// The entries by ``StepKey/path``.
    private var entries: [String: Entry] = [:]

    init(of binding: RunBinding) {
        self.binding = binding
        for region in [Plan.main, binding.plan.onFailure, binding.plan.finally].compactMap({ $0 }) {
            self.add(region, under: [], around: [], reversalParts: nil)
        }
    }

    subscript(key: StepKey) -> Entry? {
        self.entries[key.path]
    }

    private mutating func add(
        _ region: RegionID,
        under names: [String],
        around: [(parts: Int, id: StateID)],
        reversalParts: Int?
    ) {
        let role = self.binding.plan[region].role
        let list = names + (role == .onFailure ? ["on_failure"] : role == .finally ? ["finally"] : [])
        for (index, state) in self.binding.plan[region].states.enumerated() {
            let path = list + [state.step.text]
            self.add(
                Entry(id: StateID(region: region, index: index), around: around, reversalParts: reversalParts),
                path
            )
            for case (let prefix, let reversal?) in [("undo", state.undo), ("cleanup", state.cleanup)]
            where reversalParts == nil && !self.binding.plan[reversal].states.isEmpty {
                let shifted = around.map { ($0.parts + 1, $0.id) }
                let id = StateID(region: reversal, index: 0)
                self.add(Entry(id: id, around: shifted, reversalParts: path.count + 1), [prefix] + path)
            }
        }
    }

    private mutating func add(_ entry: Entry, _ path: [String]) {
        self.entries[path.joined(separator: "/")] = entry
        for region in self.binding.plan[entry.id].action.regions {
            let around = entry.around + [(path.count, entry.id)]
            self.add(region, under: path, around: around, reversalParts: entry.reversalParts)
        }
    }

    // MARK: Commands

    /// Returns the parts from which a command's id was made, which its checksum confirms.
    ///
    /// An id has `_` for each `/`, `[`, `]` and `#` of the step's key. The result is `nil` if that key was too long.
    func origin(of effect: EffectID) -> (step: StepKey, target: NodeName?, attempt: Int)? {
        let run = self.binding.run
        let text = effect.text.prefix(upTo: effect.text.lastIndex(of: ".") ?? effect.text.startIndex)
            .dropFirst(run.text.unicodeScalars.count + 1)
        for (path, entry) in self.entries where self.binding.plan[entry.id].action.acting != nil {
            for (key, rest) in Self.keys(of: path.split(separator: "/")[...], beginning: text) {
                let step = StepKey(key)
                let written = rest.split(separator: ".").last.flatMap { Int($0) }
                for target in [nil] + self.binding.inventory.nodes.map(\.name) as [NodeName?] {
                    let name = EffectID.readable(".\(target?.text ?? "local").")
                    guard rest.hasPrefix(name) || name.hasPrefix(rest) else {
                        continue
                    }
                    for attempt in [written ?? 1] + (1...Self.attemptLimit)
                    where EffectID(run: run, step: step, target: target, attempt: attempt) == effect {
                        return (step, target, attempt)
                    }
                }
            }
        }
        return nil
    }

    /// Returns each key with these names that a text may begin with, and the rest of that text.
    private static func keys(of names: ArraySlice<Substring>, beginning text: Substring) -> [(String, Substring)] {
        guard let name = names.first, text.hasPrefix(EffectID.readable(name)) else {
            return []
        }
        var parts = [(String(name), text.dropFirst(name.unicodeScalars.count))]
        for mark in ["", "retry"] {
            parts += parts.compactMap { key, rest in
                let number = rest.dropFirst(mark.count + 1).prefix(while: \.isNumber)
                return rest.hasPrefix("_\(mark)") && !number.isEmpty
                    ? ("\(key)#\(mark)\(number)", rest[number.endIndex...]) : nil
            }
        }
        guard names.count > 1 else {
            return parts
        }
        parts += parts.filter { $1.hasPrefix("_") }.flatMap { key, rest in
            rest.indices.dropFirst(2).filter { rest[$0] == "_" }.map { end in
                ("\(key)[\(rest[..<end].dropFirst())]", rest[end...].dropFirst())
            }
        }
        return parts.filter { $1.hasPrefix("_") }.flatMap { key, rest in
            self.keys(of: names.dropFirst(), beginning: rest.dropFirst()).map { ("\(key)/\($0)", $1) }
        }
    }
}
