// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

/// The text that a command prints, or that a server sends as a body.
package enum OutputText {
    /// The fields of results that hold it.
    package static let fields: Set<String> = ["stdout", "stderr", "body"]
    /// The fact that lists the fields of a probe's result whose bytes were not UTF-8.
    package static let nonUTF8Fact = "not_utf8"
    /// The fact that lists the fields of a probe's result in which a secret was masked.
    package static let maskedFact = "masked"

    /// Returns a text of a probe's result for display; a cut one is cleaned here, because it has no marker for the cut.
    package static func kept(_ field: String, in facts: [String: Fact]) -> String? {
        guard case .string(let text)? = facts[field] else {
            return nil
        }
        let isCut = if case .strings(let fields)? = facts[OutputLimit.cutFact] { fields.contains(field) } else { false }
        return isCut ? text.plainOutput(isCut: true) : text
    }

    /// Returns the names of the streams that are not UTF-8, or `nil` if there are none.
    package static func nonUTF8(among streams: KeyValuePairs<String, [UInt8]>) -> [String]? {
        let names = streams.filter { String(validating: $0.value, as: UTF8.self) == nil }.map(\.key)
        return names.isEmpty ? nil : names
    }
}

extension Plan {
    /// The fields that hold output, and the variables and the parameters of calls that are computed from it.
    package var outputNames: Set<String> {
        let assignments = self.regions.flatMap(\.states).flatMap { state -> [(name: String, value: Expression)] in
            switch state.action {
            case .set(let values): values.map { ($0.name, $0.value) }
            case .call(let call): call.arguments.map { ($0.name, $0.value) }
            case .forEach(let loop): [(loop.name, loop.elements)]
            default: []
            }
        }
        var (names, count) = (OutputText.fields, 0)
        while count < names.count {
            count = names.count
            for (name, value) in assignments where !names.contains(name) && value.cel.reads(anyOf: names) {
                names.insert(name)
            }
        }
        return names
    }
}
