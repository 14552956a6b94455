// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The git commit that a run's files came from.
package struct ProjectRevision: Hashable, Sendable, Codable {
    package var commit: String
    /// Whether the runbook, a file that it uses or the configuration differed from the commit; `nil` if git could not tell.
    package var filesDiffer: Bool?

    package init(commit: String, filesDiffer: Bool?) {
        (self.commit, self.filesDiffer) = (commit, filesDiffer)
    }

    package var text: String {
        let state = self.filesDiffer.map { $0 ? ", with uncommitted changes" : "" } ?? ", not compared with the files"
        return self.commit.prefix(12) + state
    }

    private enum CodingKeys: String, CodingKey {
        case commit = "commit"
        case filesDiffer = "filesDiffer"
    }
}
