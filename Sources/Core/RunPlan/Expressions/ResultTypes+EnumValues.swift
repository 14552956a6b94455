// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

/// String fields with a fixed set of values, so that a comparison with any other value is a typo.
extension ResultTypes {
    static let zookeeperModes = ["leader", "follower", "observer", "standalone", "read-only"]

    /// The values by the name of the field, and then by the name of the record type.
    package static let words: [String: [String: [String]]] = {
        var words = ["mode": [node.name: zookeeperModes], "health": [node.name: ["up", "down"]]]
        for record in [requestStep, item, branch, command, request] {
            words["outcome", default: [:]][record.name] = Outcome.allCases.map(\.rawValue)
        }
        for descriptor in ProbeDescriptor.all {
            for field in descriptor.fields where !field.words.isEmpty {
                words[field.name, default: [:]][descriptor.resultType.name] = field.words
            }
        }
        return words
    }()
}
