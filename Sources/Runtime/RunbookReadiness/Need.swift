// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Something that a step requires of one node.
struct Need: Hashable, Sendable {
    /// The kinds, in the order in which they are checked.
    enum Kind: Hashable, Sendable, Comparable {
        case service(String, Access)
        /// The nodes that systemd takes down with this service.
        case dependents(String)
        /// The right to become ``Need/user``.
        case user
        case program(String)
        /// A command that the step itself passes to sudo.
        case ownSudo
        /// The destination of a `file` step.
        case destination(String)
        /// The directories in a node's key or label, separated by commas; empty if it has none.
        case directories(key: String, paths: String, Access)
        /// A directory that the step creates if necessary, and writes to.
        case backupFolder(String)
        /// A query of the `kafka` probe.
        case query(String)
        case tool(String)
        case file(setting: String, path: String)
        /// Kafka's tools start, reach the cluster and log in.
        case connection
    }

    enum Access: Hashable, Sendable, Comparable {
        case read
        case change
    }

    let node: NodeName
    let kind: Kind
    /// The user that the step becomes, or `nil` for the login user.
    var user: String?
    /// Set if the step has `uses`, which decides where it runs.
    var tools: KafkaTools?
    /// Whether an earlier command of the run might create it.
    var followsChange = false

    var title: String {
        switch self.kind {
        case .service(let name, _), .dependents(let name): "the service '\(name)'"
        case .user, .ownSudo: "sudo"
        case .program: "programs"
        case .destination: "files"
        case .directories(let key, _, _), .file(let key, _): key
        case .backupFolder: "backup_folder"
        case .query: "Kafka's version"
        case .tool: "Kafka's tools"
        case .connection: "the tools' connection"
        }
    }
}
