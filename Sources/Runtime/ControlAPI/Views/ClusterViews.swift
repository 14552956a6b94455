// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A node and its health.
package struct NodeStatus: Hashable, Sendable, Codable {
    package var name: String
    package var cluster: String
    package var datacenter: String
    package var host: String
    package var roles: [String]
    /// `up`, `down`, `unknown` or `unmonitored`.
    package var health: String
    /// `true` while an operator or a run holds it.
    package var isHeld: Bool?
    /// `leader`, `controller` or `primary` if it is up and its latest probe says so.
    package var leads: String?

    package init(name: String, cluster: String, datacenter: String, host: String, roles: [String], health: String) {
        self.name = name
        self.cluster = cluster
        self.datacenter = datacenter
        self.host = host
        self.roles = roles
        self.health = health
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case cluster = "cluster"
        case datacenter = "datacenter"
        case host = "host"
        case roles = "roles"
        case health = "health"
        case isHeld = "is_held"
        case leads = "leads"
    }
}

/// An active freeze.
package struct FreezeStatus: Hashable, Sendable, Codable {
    /// `nil` for a freeze of all clusters.
    package var cluster: String?
    package var by: String
    package var reason: String
    package var since: Int64
    /// Always `true`: runs wait for its end.
    package var pauses: Bool? = true

    package init(cluster: String? = nil, by: String, reason: String, since: Int64) {
        self.cluster = cluster
        self.by = by
        self.reason = reason
        self.since = since
    }

    private enum CodingKeys: String, CodingKey {
        case cluster = "cluster"
        case by = "by"
        case reason = "reason"
        case since = "since"
        case pauses = "pauses"
    }
}

/// A ``Change`` as JSON, which is encoded once for all clients.
package struct EncodedChange: Sendable {
    package let kind: String
    package let json: String

    package init(_ change: Change) {
        self.kind = change.kind
        self.json = (try? JSONEncoding.encode(change))?.text ?? "{}"
    }
}

/// A notice that something has changed, after which a client reads it again.
package struct Change: Hashable, Sendable, Codable {
    /// `run`, `nodes`, `freezes` or `holds`.
    package var kind: String
    package var run: RunEntry?

    package init(kind: String, run: RunEntry? = nil) {
        self.kind = kind
        self.run = run
    }

    private enum CodingKeys: String, CodingKey {
        case kind = "kind"
        case run = "run"
    }
}

/// The caller, as the daemon has identified them.
package struct CallerStatus: Hashable, Sendable, Codable {
    package var name: String
    package var roles: [String]
    package var permissions: [String]

    package init(name: String, roles: [String], permissions: [String]) {
        self.name = name
        self.roles = roles
        self.permissions = permissions
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case roles = "roles"
        case permissions = "permissions"
    }
}
