// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary
import SelfhealConfiguration

/// How a Kafka or ZooKeeper server runs, as read on its host.
///
/// All text in it comes from the host and is untrusted.
package struct ServerProcess: Sendable {
    /// The reason that a server's process was not identified.
    package struct Unknown: Error {
        package let reason: String

        package init(_ reason: String) {
            self.reason = reason
        }
    }

    private let values: [String: String]

    /// Returns the command that lists the processes that could be this node's server.
    package static func command(for node: Node) -> [String] {
        let mainClass =
            node.has(.zookeeper)
            ? "org[.]apache[.]zookeeper[.]server[.](quorum[.]QuorumPeer|ZooKeeperServer)Main"
            : "kafka[.]Kafka|io[.]confluent[.]support[.]metrics[.]SupportedKafka"
        return ["sh", "-c", self.script, "find-server", mainClass]
    }

    /// Finds a node's process in the output of ``command(for:)``; `servers` are all nodes of its cluster.
    package static func find(_ node: Node, among servers: [Node], in output: String) -> Result<Self, Unknown> {
        var found: [[String: String]] = []
        for line in output.split(separator: "\n") {
            let parts = line.split(separator: "=", maxSplits: 1).map(String.init)
            found += parts.first == "pid" ? [[:]] : []
            if parts.count == 2, !found.isEmpty {
                found[found.count - 1][parts[0]] = parts[1]
            }
        }
        let isMember = node.has(.zookeeper)
        let id = (isMember ? node.ports["client"] : node.id).map { "\($0)" }
        var matches = found.filter { id != nil && $0["id"] == id }
        // A process without a readable id could belong to another server of the same host.
        if matches.isEmpty, servers.count(where: { $0.host == node.host && $0.has(.zookeeper) == isMember }) == 1 {
            matches = found.filter { isMember || $0["id"] == nil }
        }
        guard matches.count == 1 else {
            let seen = found.isEmpty ? "no server process is visible" : "no process could be matched to this node"
            return .failure(Unknown("\(seen) on its host"))
        }
        return .success(Self(values: matches[0]))
    }

    /// Whether root might read values that are missing.
    package var needsRoot: Bool {
        self.engine != nil && self.name("container") == nil || self.serverConfig == nil
    }

    var toolDirectory: String? { self.path("bin") }
    var serverConfig: String? { self.path("config") }
    private var engine: ContainerEngine? { self.values["engine"].flatMap { ContainerEngine(rawValue: $0) } }

    /// Returns its entry for `services`.
    func service(for login: String) -> Result<String, Unknown> {
        let isMain = self.values["main"] != nil
        guard let engine = self.engine else {
            guard let unit = self.name("unit")?.dropLast(".service".count) else {
                return .failure(Unknown("it runs in no systemd unit or container"))
            }
            // A server that cron, sshd or a supervisor has started is in that program's unit.
            guard isMain || ["kafka", "zookeeper", "confluent"].contains(where: { unit.contains($0) }) else {
                return .failure(Unknown("it is not the main process of the unit '\(unit)'"))
            }
            return .success(Self.entry("systemctl", String(unit), usesSudo: login != "root"))
        }
        guard let name = self.name("container"), let owner = self.name("engine_user") else {
            return .failure(Unknown("it runs in a container, whose name '\(login)' may not ask \(engine) for"))
        }
        guard owner == login || owner == "root" else {
            return .failure(Unknown("its container '\(name)' belongs to '\(owner)', so log in as that user"))
        }
        if isMain, let unit = self.name("unit") {
            return .failure(Unknown("the unit '\(unit)' manages its container '\(name)', and may remove it on a stop"))
        }
        return .success(Self.entry(engine.rawValue, name, usesSudo: owner != login))
    }

    /// Returns the user that owns its data, or `nil` if commands need not switch to another user.
    func become(for login: String, on node: Node) -> Become? {
        guard self.engine == nil, let user = self.name("user"), user != login, login != "root" else {
            return nil
        }
        // Kafka refuses to start with a foreign directory among its partitions, and a full disk has no room for receipts.
        let data = [node.labels["log_dirs"], node.labels["metadata_dir"], node.dataDir].compactMap { $0 }
            .flatMap { $0.split(separator: ",") }.map { $0.split(separator: "/") }
        let hasHome = self.path("home").map { home in !data.contains { $0.starts(with: home.split(separator: "/")) } }
        return Become(user: user, receipts: hasHome == true ? nil : "/var/lib/selfheal-\(user)")
    }

    static func entry(_ manager: String, _ name: String, usesSudo: Bool) -> String {
        "{ \(manager): \(FlowYAML.scalar(name))\(usesSudo ? ", sudo: true" : "") }"
    }

    private func name(_ key: String) -> String? {
        self.values[key].flatMap { Characters.isName($0) ? $0 : nil }
    }

    private func path(_ key: String) -> String? {
        self.values[key].flatMap { $0.hasPrefix("/") ? $0 : nil }
    }
}
