// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

/// Fields whose texts are a few words, so that a comparison with any other is a slip.
extension ResultTypes {
    package struct Words: Sendable {
        package let words: [String]
        /// The types in which the field of this name has them.
        package let records: Set<String>
    }

    /// By the name of the field; an empty text, which is what is not known of some, is no word.
    package static let words: [String: Words] = [
        "mode": Words(
            words: ["leader", "follower", "observer", "standalone", "read-only"],
            records: [node.name, zookeeper.name]
        ),
        "health": Words(words: ["up", "down"], records: [node.name]),
        "data": Words(words: ["intact", "lost", "damaged"], records: [zookeeper.name]),
        "outcome": Words(
            words: Outcome.allCases.map(\.rawValue),
            records: [requestStep.name, item.name, branch.name, command.name, request.name]
        ),
    ]
}
