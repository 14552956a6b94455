// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A list in a probe's result of which only the first entries are kept.
package enum CutList {
    package static let limit = 100

    /// Returns the name of the fact with the number of entries that a list lacks.
    package static func omittedFact(of field: String) -> String {
        "\(field)_omitted"
    }
}

extension [String: Fact] {
    /// Stores the first entries of a list, and the number of the others.
    package mutating func setList(_ field: String, to entries: [String]?) {
        let omitted = (entries?.count ?? 0) - CutList.limit
        self[field] = entries.map { .strings([String]($0.prefix(CutList.limit))) }
        self[CutList.omittedFact(of: field)] = omitted > 0 ? .int(Int64(omitted)) : nil
    }
}
