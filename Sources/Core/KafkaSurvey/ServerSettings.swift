// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The settings of a broker or controller that describe its cluster, as DescribeConfigs returns them.
package struct ServerSettings: Hashable, Sendable {
    /// The settings to request; none of them is a secret.
    package static let keys = [
        "log.dirs", "log.dir", "metadata.log.dir", "controller.quorum.voters",
        "controller.listener.names",
        "listener.security.protocol.map", "zookeeper.connect", "zookeeper.session.timeout.ms",
        "zookeeper.ssl.client.enable",
    ]
    private static let zooKeeperPort: UInt16 = 2_181

    private let values: [String: String]

    package init(_ values: [String: String]) {
        self.values = values.filter { !$0.value.isEmpty }
    }

    package var logDirectories: [String] {
        Self.list(self.values["log.dirs"] ?? self.values["log.dir"])
    }

    /// `metadata.log.dir`, if it is set.
    package var ownMetadataDirectory: String? { self.values["metadata.log.dir"] }

    /// The directory of the metadata log, which by default is the first log directory.
    package var metadataDirectory: String? { self.ownMetadataDirectory ?? self.logDirectories.first }

    /// The voters of a static quorum; empty if the quorum is dynamic, or if an entry is unreadable.
    package var voters: [(id: Int, address: HostAndPort)] {
        let entries = Self.list(self.values["controller.quorum.voters"])
        let voters = entries.compactMap { entry -> (id: Int, address: HostAndPort)? in
            let parts = entry.split(separator: "@", maxSplits: 1)
            guard parts.count == 2, let id = Int(parts[0]), let address = HostAndPort(String(parts[1])) else {
                return nil
            }
            return (id, address)
        }
        return voters.count == entries.count ? voters : []
    }

    /// The name of the listener through which brokers reach the controllers.
    package var controllerListener: String? { Self.list(self.values["controller.listener.names"]).first?.uppercased() }

    /// The security protocol of the controllers' listener, such as `SASL_SSL`.
    package var controllerProtocol: String? {
        self.controllerListener.map { name in
            let entries = Self.list(self.values["listener.security.protocol.map"]?.uppercased())
            return entries.first { $0.hasPrefix("\(name):") }.map { String($0.dropFirst(name.count + 1)) }
                ?? "PLAINTEXT"
        }
    }

    /// Returns the brokers' access settings, with the parts of them that the controllers' listener uses.
    package func addingControllers(to access: KafkaAccess) -> KafkaAccess {
        guard let name = self.controllerProtocol else {
            return access
        }
        let encryption = name.hasSuffix("SSL") ? access.encryption ?? TLSOptions() : nil
        let login = name.hasPrefix("SASL") ? access.login : nil
        var access = access
        if encryption != access.encryption || login != access.login {
            access.controllers = KafkaAccess.Controllers(encryption: encryption, login: login)
        }
        return access
    }

    /// The servers and the chroot of `zookeeper.connect`; `nil` if it is not set, or if an entry is unreadable.
    package var zooKeeper: (servers: [HostAndPort], chroot: String?)? {
        guard let text = self.values["zookeeper.connect"] else {
            return nil
        }
        let hosts = text.prefix { $0 != "/" }
        let entries = Self.list(String(hosts))
        let servers = entries.compactMap { HostAndPort($0) ?? HostAndPort("\($0):\(Self.zooKeeperPort)") }
        let chroot = String(text[hosts.endIndex...])
        return servers.isEmpty || servers.count < entries.count ? nil : (servers, chroot.count > 1 ? chroot : nil)
    }

    package var zooKeeperUsesTLS: Bool { self.values["zookeeper.ssl.client.enable"]?.lowercased() == "true" }

    package var zooKeeperSessionTimeout: Milliseconds? {
        self.values["zookeeper.session.timeout.ms"].flatMap { Int64($0) }.flatMap { $0 > 0 ? Milliseconds($0) : nil }
    }

    /// Splits at commas and drops the blanks around them, as Kafka does.
    private static func list(_ text: String?) -> [String] {
        (text ?? "").split(separator: ",").map { entry in
            String(entry.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
        }.filter { !$0.isEmpty }
    }
}
