// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import RunbookYAML

/// Names the steps that have no `id`.
///
/// A name comes from the step's own text and not from its position, so that a retry still finds the step after other
/// steps have been added or removed.
final class StepNames {
    /// The names that mean something else in routes and step keys.
    private static let reserved: Set<String> = [
        "undo", "cleanup", "on_failure", "finally", "report_to", "escalate", "fail", "continue", "may_it_start",
    ]
    private static let lengthLimit = 48

    private let root: YAMLNode
    /// The ids that the author wrote, which are collected when they are first needed.
    private lazy var written = Self.ids(in: self.root)
    private var generated: Set<String> = []
    /// The last number that was appended to each name.
    private var counts: [String: Int] = [:]

    init(in root: YAMLNode) {
        self.root = root
    }

    func isWritten(_ id: String) -> Bool {
        self.written.contains(id)
    }

    /// Returns a name from the step's title, or else from its verb.
    func name(of step: YAMLNode, verb: String) -> String {
        let body = step[verb]
        let service = body?["service"]?.scalar.map { "\(body?["do"]?.scalar?.text ?? verb) \($0.text)" }
        let command = body?["command"]?.sequence.map { words in
            ([verb] + words.prefix(2).compactMap(\.scalar?.text).prefix { !$0.holds("${{") }).joined(separator: " ")
        }
        let called = body?["runbook"]?.scalar.map { "\(verb) \($0.text)" }
        let outcome = body?["outcome"]?.scalar?.text
        let texts = [step["title"]?.scalar?.text, service, command, called, outcome, verb]
        let name = texts.lazy.compactMap { $0.flatMap(Self.slug) }.first ?? "step"
        guard self.isTaken(name) else {
            return self.unique(name)
        }
        let digest = ContentDigest(of: Array(Self.text(of: body ?? step).utf8))
        return self.unique("\(name)_\(digest.description.suffix(4))")
    }

    /// Returns the name of a list's shared escalation, which is plain only in the runbook's main list.
    func escalation(isOfMainList: Bool) -> String {
        isOfMainList && !self.isWritten("escalate") ? "escalate" : self.unique("escalate")
    }

    /// Returns the name, with a number if it is taken.
    func unique(_ name: String) -> String {
        var candidate = name
        while self.isTaken(candidate) {
            self.counts[name, default: 1] += 1
            candidate = "\(name)_\(self.counts[name, default: 1])"
        }
        self.generated.insert(candidate)
        return candidate
    }

    private func isTaken(_ name: String) -> Bool {
        self.generated.contains(name) || self.written.contains(name) || Self.reserved.contains(name)
            || Naming.expressionKeywords.contains(name)
    }

    /// Returns the first words of a text as an id, or `nil` if it has no ASCII letter.
    static func slug(_ text: String) -> String? {
        let words = text.lowercased().split { !$0.isASCII || !$0.isLetter && !$0.isNumber }
        var name = ""
        for word in words.drop(while: { $0.first?.isNumber ?? true }) {
            guard name.isEmpty || name.count + word.count < self.lengthLimit else {
                break
            }
            name += (name.isEmpty ? "" : "_") + word.prefix(self.lengthLimit)
        }
        return name.isEmpty ? nil : name
    }

    private static func ids(in root: YAMLNode) -> Set<String> {
        var ids: Set<String> = []
        var waiting = [root]
        while let node = waiting.popLast() {
            ids.formUnion(node.sequence?.compactMap { $0["id"]?.scalar?.text } ?? [])
            waiting += node.sequence ?? node.mapping?.map(\.value) ?? []
        }
        return ids
    }

    private static func text(of node: YAMLNode) -> String {
        switch node.kind {
        case .scalar(let scalar): scalar.text
        case .sequence(let elements): elements.map(self.text).joined(separator: "\n")
        case .mapping(let pairs): pairs.map { "\($0.key.text):\(self.text(of: $0.value))" }.joined(separator: "\n")
        }
    }
}
