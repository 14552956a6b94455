// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Composes a text for people from typed parts, in a fixed order and without repeating a sentence.
package struct Briefing: Hashable, Sendable {
    /// The subject and the harm.
    package var situation: String?
    /// The first error, and not those that followed from it.
    package var error: String?
    /// The risk to data, which is shown unchanged.
    package var risk: String?
    /// The work that was or will be done, with its nodes.
    package var action: String?
    /// The requester, the parameters and the overrides, which are shown unchanged.
    package var request: String?
    /// The deadline, and the result of a denial or of no answer.
    package var deadline: String?
    /// One labelled command, such as `For details: selfheal show 01J9`.
    package var command: String?

    package init(
        _ situation: String? = nil,
        error: String? = nil,
        risk: String? = nil,
        action: String? = nil,
        request: String? = nil,
        deadline: String? = nil,
        command: String? = nil
    ) {
        (self.situation, self.error, self.risk) = (situation, error, risk)
        (self.action, self.request, self.deadline, self.command) = (action, request, deadline, command)
    }

    /// The text of a message, with a line for each part.
    package var text: String {
        self.parts.joined(separator: "\n")
    }

    /// The same text as one line, for lists and logs.
    package var line: String {
        self.text.split(whereSeparator: \.isNewline).joined(separator: " ")
    }

    private var parts: [String] {
        var seen: Set<Substring> = []
        func fresh(_ part: String?) -> String? {
            let sentences = (part ?? "").split(separator: ". ").filter {
                seen.insert($0.last == "." ? $0.dropLast() : $0).inserted
            }
            let text = sentences.joined(separator: ". ")
            // A full stop after a command would be copied with it.
            let endsInCommand = sentences.last?.contains(": selfheal ") == true
            return text.last.map { ".?!\n".contains($0) || endsInCommand ? text : text + "." }
        }
        let parts = [
            fresh(self.situation), fresh(self.error), self.risk, fresh(self.action), self.request,
            fresh(self.deadline), self.command,
        ]
        return parts.compactMap { $0 }.filter { !$0.isEmpty }
    }
}
