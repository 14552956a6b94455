// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary
package import RunbookSource

extension Scenario {
    /// A scripted probe answer that applies from some time on, for things that the model does not cover, such as site
    /// programs, HTTP services, certificates and metrics.
    ///
    /// Answers belong to probes and not to steps, so two steps that run the same program get the same answer.
    package struct Answer: Hashable, Sendable {
        package enum Question: Hashable, Sendable {
            /// The command's first words.
            ///
            /// The program's directory may be omitted.
            case ssh([String])
            /// The path or the whole URL.
            case http(String)
            /// Overrides the facts that a responding broker's replicas would give.
            case kafka
            /// Any other kind, with the text that ``ProbeSamples/subject`` describes.
            case generic(ProbeDescriptor, subject: String)
        }

        package var question: Question
        /// The nodes that give this answer.
        ///
        /// Empty for all.
        package var nodes: [NodeName]
        package var from: Milliseconds
        /// By the field names of the probe's result.
        package var facts: [String: Fact]
        /// Whether the probe times out.
        package var isSilent: Bool
        /// It applies only while the asked node meets all of these.
        package var conditions: [NodeCondition] = []
        package var span: SourceSpan

        package init(
            _ question: Question,
            of nodes: [NodeName] = [],
            from: Milliseconds = .zero,
            facts: [String: Fact] = [:],
            isSilent: Bool = false,
            span: SourceSpan
        ) {
            self.question = question
            self.nodes = nodes
            self.from = from
            self.facts = facts
            self.isSilent = isSilent
            self.span = span
        }
    }
}

extension Scenario.Answer.Question {
    /// The probe in scenario syntax, such as `ssh: [lock, held]`.
    var text: String {
        switch self {
        case .ssh(let words): "ssh: \(words.count == 1 ? words[0] : "[\(words.joined(separator: ", "))]")"
        case .http(let place): "http: \(place)"
        case .kafka: "kafka"
        case .generic(let descriptor, let subject): "\(descriptor.name): \(subject)"
        }
    }

    /// Whether `place` matches a whole URL, or the part after its host.
    static func isPlace(_ place: String, of address: String) -> Bool {
        // A path may itself contain a URL.
        guard !address.hasPrefix("/"), let scheme = address.firstRange(of: "://") else {
            return place == address
        }
        let path = address[scheme.upperBound...].drop { $0 != "/" }
        return place == address || place == (path.isEmpty ? "/" : path)
    }

    /// Whether a command starts with these words.
    ///
    /// An unknown word matches any.
    package static func isBeginning(_ words: [String], of command: [String?]) -> Bool {
        let command = self.named(command)
        guard words.count <= command.count else {
            return false
        }
        return zip(words, command).enumerated().allSatisfy { index, pair in
            guard let asked = pair.1 else {
                return true
            }
            return pair.0 == asked || index == 0 && asked.hasSuffix("/\(pair.0)")
        }
    }

    /// Names an `sh -c` script by its `$0`, so `[sh, -c, TEXT, has-room, /var/lib/kafka]` is `has-room`.
    static func named(_ command: [String?]) -> [String?] {
        let isText = command.count > 3 && command[0] == "sh" && command[1] == "-c"
        return isText ? Array(command.dropFirst(3)) : command
    }
}
