// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension JSON {
    /// Fields with human-readable text, which may be reworded.
    private static let sentences: Set = ["then", "text", "verdict", "description", "summary"]

    /// Returns the paths at which the current output has lost or changed something of this released one.
    ///
    /// New fields are allowed. With `allowsNewElements`, so are new elements of lists, in any order.
    func differences(in current: JSON?, at path: String, allowsNewElements: Bool = false) -> [String] {
        switch (self, current) {
        case (.object(let members), .object?):
            members.filter { $0.value.members != nil || !Self.sentences.contains($0.name) }.flatMap {
                $0.value.differences(
                    in: current?[$0.name],
                    at: "\(path).\($0.name)",
                    allowsNewElements: allowsNewElements
                )
            }
        case (.array(let old), .array(let new)?) where allowsNewElements:
            old.indices.filter { index in
                !new.contains { old[index].differences(in: $0, at: "", allowsNewElements: true).isEmpty }
            }.map { "\(path)[\($0)]" }
        case (.array(let old), .array(let new)?) where old.count == new.count:
            old.indices.flatMap { old[$0].differences(in: new[$0], at: "\(path)[\($0)]") }
        default: self == current ? [] : [path]
        }
    }
}
