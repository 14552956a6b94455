// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The requester, the parameters and the overrides of a run, for every place that takes a vote or reports the result.
///
/// It is derived from the binding. It is not part of a gate's message, which digests cover.
package struct RequestSummary: Hashable, Sendable {
    package struct Parameter: Hashable, Sendable {
        package let name: String
        package let value: String
        let isDefault: Bool
        /// Whether the value is the name of a node.
        let isNode: Bool
    }

    /// A choice at the start that changes the usual rules of a run.
    package enum Override: Hashable, Sendable {
        /// A start with `--force`, and the descriptions of the holds that it has overridden.
        case force(holds: [String])
        case leftOut([NodeName])

        /// A sentence that names all of its nodes and holds.
        package var text: String {
            switch self {
            case .force([]): "Override: --force lets it change held nodes, and start beside an unfinished run."
            case .force(let holds):
                "Override: --force lets it start beside an unfinished run, and change held nodes: "
                    + "\(holds.map(\.printable).joined(separator: "; "))."
            case .leftOut(let nodes): "Left out: \(nodes.map(\.text).joined(separator: ", "))."
            }
        }

        fileprivate var brief: String {
            switch self {
            case .force(let holds):
                let more = holds.count > Self.holdLimit ? ["and \(holds.count - Self.holdLimit) more"] : []
                return Self.force(holds: holds.prefix(Self.holdLimit).map(\.abridged) + more).text
            case .leftOut(let nodes): return "Left out: \(nodes.abbreviatedList)."
            }
        }

        /// The most holds that a message names.
        private static let holdLimit = 2
    }

    /// The longest value in a message, and the part of it that is taken from the end of a longer one.
    private static let (valueLimit, tailLength) = (60, 17)
    /// A message only counts the default values if there are more.
    private static let defaultLimit = 3

    package let requester: PersonName
    /// The parameters that are not secret, by name, with the default values last.
    package let parameters: [Parameter]
    package let overrides: [Override]

    package init(of binding: RunBinding) {
        let all = binding.parameters.sorted { $0.key < $1.key }.compactMap { name, value -> Parameter? in
            let declared = binding.plan.parameters.first { $0.name == name }
            guard declared?.kind != .secret else {
                return nil
            }
            return Parameter(
                name: name,
                value: value.text,
                isDefault: declared?.defaultValue == value,
                isNode: binding.inventory[NodeName(value.text)] != nil
            )
        }
        self.requester = binding.requestedBy
        self.parameters = all.filter { !$0.isDefault } + all.filter(\.isDefault)
        self.overrides = [
            binding.forcedAt.map { _ in .force(holds: binding.forcedHolds ?? []) },
            binding.leftOut.map(Override.leftOut),
        ].compactMap { $0 }
    }

    /// The complete text, for prompts.
    package var text: String {
        self.text(self.parameters.map { $0.text(showing: $0.value) }, self.overrides.map(\.text))
    }

    /// The requester and all values but empty defaults, as in `for ada: version=2.0`.
    package var heading: String {
        let values = self.parameters.filter { !$0.isDefault || !$0.value.isEmpty }.map { $0.text(showing: $0.value) }
        return "for \(self.name)\(values.isEmpty ? "" : ": " + values.joined(separator: ", "))"
    }

    /// Returns the short text that goes with a question, or `nil` if the daemon's request adds nothing to it.
    package func brief(beside question: String) -> String? {
        let words = question.split { $0.isWhitespace || ",;:'()?".contains($0) }
        return self.brief(self.overrides) { node in words.contains { $0 == node || $0 == node + "." } }
    }

    /// The short text that goes with the run's result, which already has the nodes that were changed or left out.
    package var briefForResult: String? {
        self.brief(self.overrides.filter { if case .force = $0 { true } else { false } }) { _ in true }
    }

    /// Returns the parameters that another request lacks, or has with another value.
    func values(unlike other: Self) -> [String] {
        self.parameters.filter { own in !other.parameters.contains { $0.name == own.name && $0.value == own.value } }
            .map(Self.brief)
    }

    private var isAutomatic: Bool { self.requester == RunBinding.daemonName }
    var name: String { self.isAutomatic ? "the daemon" : self.requester.text.printable }

    private func brief(_ overrides: [Override], isNamed: (String) -> Bool) -> String? {
        let (given, defaults) = (self.parameters.filter { !$0.isDefault }, self.parameters.filter(\.isDefault))
        guard !self.isAutomatic else {
            let values = given.filter { !($0.isNode && isNamed($0.value)) }.map(Self.brief)
            return values.isEmpty ? nil : self.text(values, [])
        }
        let rest = defaults.count > Self.defaultLimit ? ["\(defaults.count) default values"] : defaults.map(Self.brief)
        return self.text(given.map(Self.brief) + rest, overrides.map(\.brief))
    }

    /// Cuts a long value in the middle, because paths and versions often differ only at their end.
    private static func brief(_ parameter: Parameter) -> String {
        // Credentials would not be recognized after the cut.
        let value = parameter.value.maskingCredentials.unicodeScalars
        guard value.count > self.valueLimit else {
            return parameter.text(showing: String(value))
        }
        let head = value.prefix(self.valueLimit - self.tailLength - "...".count)
        return parameter.text(showing: "\(String(head))...\(String(value.suffix(self.tailLength)))")
    }

    /// The overrides come first, because an SMS is cut at its end.
    private func text(_ values: [String], _ overrides: [String]) -> String {
        let list = values.isEmpty ? "" : " (\(values.joined(separator: ", ")))"
        return (overrides + ["Requested by \(self.name)\(list)."]).joined(separator: "\n")
    }
}

extension RequestSummary.Parameter {
    /// Quotes the value and keeps it on one line, so that it cannot pass for another parameter or sentence.
    fileprivate func text(showing value: String) -> String {
        "\(self.name)=\(ShellWords.quote(value.maskingCredentials.printable))"
    }
}
