// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension Finding {
    /// The most subjects that are named in one line.
    private static let subjectLimit = 8

    /// Combines the findings that say the same about different subjects, in the order of their first occurrence.
    package static func merging(_ findings: [Finding]) -> [Finding] {
        let groups = Dictionary(grouping: findings.indices) { index in
            let finding = findings[index]
            return Finding("", finding.grade, finding.topic ?? finding.detail, remedy: finding.remedy)
        }
        return groups.values.sorted { $0[0] < $1[0] }.map { indices in
            let group = indices.map { findings[$0] }
            var merged = group[0]
            if let topic = merged.topic, group.contains(where: { $0.detail != merged.detail }) {
                merged.detail = "\(topic). On \(merged.subject)\(merged.detail.dropFirst(topic.count))"
            }
            let subjects = Set(group.map(\.subject)).sorted()
            let more = subjects.count > Self.subjectLimit ? " and \(subjects.count - Self.subjectLimit) more" : ""
            merged.subject = subjects.prefix(Self.subjectLimit).joined(separator: ", ") + more
            merged.runbooks = Set(group.flatMap(\.runbooks))
            return merged
        }
    }
}
