// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
package import RunVocabulary

/// The origin of data that a model lacks: one result of a step, the labels of a node, or the time of day.
///
/// It appears between guillemets in the terms of opaque values.
package struct OpaqueSource: Hashable, Sendable {
    /// The label that marks a simulated node whose labels, rack and ports are opaque.
    ///
    /// Its value names those fields, separated by spaces, or is empty for all three.
    package static let nodeMarker = "(not simulated)"

    /// The elapsed time, which is another one at each event.
    package static let elapsed = OpaqueSource(name: "elapsed")

    private static let targetSeparator = " on "

    package let term: String

    package init(name: String) {
        self.term = "«\(name)»"
    }

    package init(resultOf step: StepKey, on target: NodeName?) {
        self.init(name: "steps.\(step)\(target.map { Self.targetSeparator + $0.text } ?? "")")
    }

    /// Returns opaque facts for these fields of a probe's result.
    package func facts(_ fields: some Sequence<String>) -> [String: Fact] {
        Dictionary(fields.map { ($0, self.fact($0)) }) { first, _ in first }
    }

    package func fact(_ field: String) -> Fact {
        .unknown(CELUnknown(opaque: "\(self.term).\(field)").description)
    }

    /// Returns the sources that a term mentions.
    package static func all(in term: String) -> [OpaqueSource] {
        // The verifier calls this and `word` for each state, and finding the bounds of characters is slow.
        term.unicodeScalars.split(separator: "«", omittingEmptySubsequences: false).dropFirst().map {
            OpaqueSource(name: String(Substring($0.prefix { $0 != "»" })))
        }
    }

    /// The word by which an expression reads it: `steps.NAME`, or a field such as `labels`.
    package var word: String {
        let name = Substring(self.term.unicodeScalars.dropFirst().dropLast()).utf8
        guard name.starts(with: "steps.".utf8) else {
            return String(decoding: name.prefix { $0 != UInt8(ascii: " ") }, as: UTF8.self)
        }
        let rest = name.dropFirst("steps.".utf8.count)
        let end = rest.indices.first { rest[$0...].starts(with: Self.targetSeparator.utf8) } ?? rest.endIndex
        return "steps.\(StepKey(String(decoding: rest[..<end], as: UTF8.self)).stepName)"
    }
}
