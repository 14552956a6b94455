// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The contents of the files that are in effect, from which they can be loaded again after a bad edit.
///
/// Its configuration holds secrets. A daemon passes it to its own next process in memory, and never writes it to a disk.
package struct FileSnapshot: Sendable, Codable {
    /// Everything that one load has read.
    struct Inputs: Sendable, Codable {
        /// The texts by path.
        var files: [String: String] = [:]
        /// The values from Vault and Consul, by ``ExternalKey/name``.
        var values: [String: String] = [:]
        /// The runbooks in each directory under `watch`, with whether they have triggers.
        var directories: [String: [String: Bool]]?

        private enum CodingKeys: String, CodingKey {
            case files = "files"
            case values = "values"
            case directories = "directories"
        }
    }

    /// A version of a runbook that passed all checks, with the runbooks that it calls.
    struct Runbook: Sendable, Codable {
        let path: String
        let name: String
        let isManual: Bool
        let inputs: Inputs
        var placements: [Placement]
        var revision: ProjectRevision?

        private enum CodingKeys: String, CodingKey {
            case path = "path"
            case name = "name"
            case isManual = "is_manual"
            case inputs = "inputs"
            case placements = "placements"
            case revision = "revision"
        }
    }

    /// A cluster in which a runbook is watched.
    struct Placement: Sendable, Codable {
        let clusterKey: String?
        /// The reason that it needs approval to start there, regardless of its own autonomy.
        let objection: String?
        /// The autonomy with which it was checked; `nil` from a program that only knew the runbook's own.
        let autonomy: Autonomy?

        private enum CodingKeys: String, CodingKey {
            case clusterKey = "cluster"
            case objection = "objection"
            case autonomy = "autonomy"
        }
    }

    var configuration = Inputs()
    var runbooks: [Runbook] = []
    /// The refused configurations that have removed access since; each has removed more, which limits their number.
    var withdrawals: [Inputs] = []
    /// The reason that the last change was refused as a whole, or `nil`.
    var refusal: String?
    /// One description for each runbook that was rejected.
    var rejections: [String] = []
    /// Whether one of those is in a git checkout, which only a start accepts; `nil` means `false`.
    var hasBrokenCheckout: Bool?

    init() {}

    /// Fails if another version of the program wrote the bytes in another format.
    package init?(bytes: [UInt8]) {
        guard let json = try? JSON(parsing: bytes, limits: .ofStoredData),
            let snapshot = try? JSONDecoding.decode(Self.self, from: json)
        else {
            return nil
        }
        self = snapshot
    }

    package var bytes: [UInt8] {
        (try? JSONEncoding.encode(self).bytes) ?? []
    }

    private enum CodingKeys: String, CodingKey {
        case configuration = "configuration"
        case runbooks = "runbooks"
        case withdrawals = "withdrawals"
        case refusal = "refusal"
        case rejections = "rejections"
        case hasBrokenCheckout = "has_broken_checkout"
    }
}
