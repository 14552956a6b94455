// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SelfhealConfiguration

/// The nodes that were read from another tool's inventory, and everything that could not be converted.
package struct ImportedInventory: Hashable, Sendable {
    /// The maximum number of hosts in one inventory.
    package static let hostLimit = 10_000

    package var nodes: [ImportedNode] = []
    package var clusterID: String?
    /// The `ansible.cfg` whose settings were applied.
    package var settingsFile: String?
    /// The parts of the source that the configuration does not contain, in the order found.
    package private(set) var omissions: [Omission] = []
    private var reported: Set<Omission> = []
    /// The first value for which a host was left out or has no route, with that consequence.
    package private(set) var firstLoss: String?

    /// Lists a part that was not converted, once even if it applies to many hosts.
    mutating func omit(_ subject: String, at place: SourceLine, because reason: String) {
        let omission = Omission(place: place, subject: subject, reason: reason)
        if self.reported.insert(omission).inserted {
            self.omissions.append(omission)
        }
    }

    /// Lists a variable without which a host cannot be reached.
    mutating func omit(_ subject: String, at place: SourceLine, because reason: String, so consequence: String) {
        self.omit(subject, at: place, because: reason)
        self.firstLoss = self.firstLoss ?? "\(place): \(subject) cannot be imported, so \(consequence)"
    }

    /// Lists options of an `ssh` command by their names.
    mutating func omit(sshOptions names: [String], at place: SourceLine) {
        for name in names {
            self.omit("SSH option \(name)", at: place, because: "it has no equivalent that can be imported")
        }
    }

    /// Adds a node under a valid and unique name, unless its address is invalid.
    mutating func add(_ node: ImportedNode, at place: SourceLine, names: inout Set<String>) {
        guard Characters.isHost(node.host) else {
            self.omit("host \(node.name.quotedIfPlain)", at: place, because: "its address is not a valid host name")
            return
        }
        var node = node
        node.name = node.name.asName.unique(among: &names)
        self.nodes.append(node)
    }
}

/// A node of the configuration.
package struct ImportedNode: Hashable, Sendable {
    /// The lists under `cluster:`.
    package enum List: String, CaseIterable, Sendable {
        case zookeeper = "zookeeper_nodes"
        case brokers = "kafka_brokers"
        case controllers = "kraft_controllers"
        case other = "nodes"
    }

    package var name: String
    package var host: String
    package var list = List.other
    package var port: Int?
    package var id: Int?
    package var datacenter: String?
    package var rack: String?
    package var roles: [String] = []
    package var labels: [String: String] = [:]
    package var login = SSHLogin()
    package var become: String?
    /// The jump hosts, starting with the one that is reached directly.
    package var jumps: [JumpHost] = []
}

/// The SSH settings that the source gives for a host.
package struct SSHLogin: Hashable, Sendable {
    package var user: String?
    package var port: Int?
    package var identityFile: String?

    /// Returns these settings, with those of `other` where they have none.
    func filled(from other: SSHLogin) -> SSHLogin {
        SSHLogin(
            user: self.user ?? other.user,
            port: self.port ?? other.port,
            identityFile: self.identityFile ?? other.identityFile
        )
    }
}

/// A host through which another host is reached.
package struct JumpHost: Hashable, Sendable {
    /// The maximum number of jump hosts that the configuration allows for one node.
    static let limit = 3

    /// Stands in for a route that cannot be converted; no name under `.invalid` resolves, so no command takes it.
    static let unknown = JumpHost(address: "unknown-route.invalid")

    package var address: String
    package var login = SSHLogin()

    /// Parses the value of `ProxyJump`: `[user@]host[:port]`, separated by commas.
    static func chain(_ text: String) -> [JumpHost]? {
        var chain: [JumpHost] = []
        for word in text == "none" ? [] : text.split(separator: ",") {
            let hop = word.hasPrefix("ssh://") ? word.dropFirst("ssh://".count) : word
            let at = hop.lastIndex(of: "@")
            let user = at.map { String(hop[..<$0]) }
            guard let place = HostPattern(String(at.map { hop[$0...].dropFirst() } ?? hop)),
                Characters.isHost(place.host), user?.isAccount ?? true
            else {
                return nil
            }
            chain.append(JumpHost(address: place.host, login: SSHLogin(user: user, port: place.port)))
        }
        return chain.count <= self.limit ? chain : nil
    }
}

/// A position in a source file.
package struct SourceLine: Hashable, Sendable, CustomStringConvertible {
    package var path: String
    /// `nil` for the whole file.
    package var line: Int?

    package var description: String { self.line.map { "\(self.path):\($0)" } ?? self.path }
}

/// A part of the source that was not converted.
///
/// It never contains the value of a variable, which may be a secret.
package struct Omission: Hashable, Sendable, CustomStringConvertible {
    package let place: SourceLine
    package let subject: String
    package let reason: String

    package var description: String { "\(self.place): \(self.subject): \(self.reason)" }
}

/// The reason that nothing can be imported.
package struct ImportFailure: Error, Hashable, Sendable, CustomStringConvertible {
    package let place: SourceLine
    package let message: String

    init(_ message: String, at place: SourceLine) {
        self.place = place
        self.message = message
    }

    package var description: String { "\(self.place): \(self.message)" }
}
