// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import LabBrokers

/// Generates the lab's `selfheal.yaml`.
///
/// This is the only place in the lab that knows that file's format.
struct EngineConfiguration: Sendable {
    let layout: Layout
    let record: LabRecord
    let unixUser: String

    var text: String {
        """
        # Written by 'selfheal lab up'.
        cluster:
          name: lab
          id: \(Self.quote(self.record.clusterID))
        \(self.nodes.joined(separator: "\n"))
        ssh: { identity_file: \(Self.quote(self.layout.identity)) }
        services:
        \(self.services.map(self.service).joined(separator: "\n"))
        people:
          - { name: you, unix_user: \(Self.quote(self.unixUser)), roles: \(self.roles) }
          - { name: dana, roles: \(self.roles) }
          - { name: lin, roles: [sre] }
        security:   # only for the lab
          speak_for_others: true
          requester_may_approve: true
          rbac: { permissions: { sre: ["*:*"] } }
        notifications: { channels: { oncall: { kind: file, path: \(Self.quote(self.layout.notices)) } } }
        store: { folder: \(Self.quote(self.layout.store)) }
        # Settings for 'selfheal serve RUNBOOK…'. Probe a real cluster less often.
        monitoring: { interval: 2s, timeout: 1500ms }
        watch: { channels: [oncall], ask: { from: ["role:sre"] } }

        """ + self.kafkaSections.map { $0 + "\n" }.joined()
    }

    private var roles: String { self.record.kafka == nil ? "[sre]" : "[sre, kafka_owner]" }

    private var brokerPort: UInt16 { self.record.setup.hasSASL ? self.record.ports.sasl : self.record.ports.broker }

    private var nodes: [String] {
        var lines: [String] = []
        if !self.record.members.isEmpty {
            lines += ["  zookeeper_nodes:"] + self.record.members.map(self.member)
        }
        if !self.record.dedicatedControllers.isEmpty {
            lines += ["  kraft_controllers:"] + self.record.dedicatedControllers.map(self.controller)
        }
        lines += ["  kafka_brokers:\(self.record.brokers.isEmpty ? " []" : "")"] + self.record.brokers.map(self.broker)
        if let client = self.record.client {
            lines += [
                "  nodes:",
                "    - { name: \(client.name), host: \(client.address), roles: [consumer], datacenter: lab, "
                    + "ssh: \(self.ssh(client)) }",
            ]
        }
        return lines
    }

    private var services: [Service] {
        let own: [Service] =
            switch self.record.setup.mode {
            case .zookeeper: [.zookeeper, .kafka]
            case .kraft: [.kafkaController, .kafka]
            case .combined: [.kafka]
            }
        return own + (self.record.client == nil ? [] : [.consumer])
    }

    /// The settings and parameter defaults that the Kafka runbooks need.
    private var kafkaSections: [String] {
        guard let setup = self.record.kafka else {
            return []
        }
        var lines = [
            "settings:", "  kafka_bin: \(Self.quote(setup.home.map { "\($0)/bin" } ?? self.layout.serviceDirectory))",
            "  bootstrap: \(Self.quote(self.record.bootstrap(self.brokerPort)))",
        ]
        if setup.mode == .zookeeper, !setup.isReal {
            lines.append("  zookeeper_session_timeout: \(StandInSetting.Timing().session.components.seconds)s")
        }
        if setup.hasSASL {
            lines += [
                "  command_config: \(Self.quote(self.layout.commandConfiguration))", "kafka:",
                "  sasl: { mechanism: PLAIN, user: selfheal, password: \"${file:\(self.layout.kafkaPassword)}\" }",
            ]
            lines += setup.mode == .zookeeper ? [] : ["  controllers: {}"]
        }
        let directories = Self.quote(setup.logPaths.joined(separator: ","))
        let reserves = Self.quote(setup.logPaths.map { "\($0)/selfheal-reserve" }.joined(separator: ","))
        let backups = "backup_folder: \(Self.quote(self.layout.backups))"
        return lines + [
            "# Relative paths start in the directory of each host, where its logins start.", "defaults:",
            "  broker_disk_full: { data_folder: \(directories), reserve: \(reserves) }",
            setup.mode == .zookeeper
                ? "  zookeeper_quorum_loss: { \(backups) }"
                : "  kraft_quorum_loss: { metadata_folder: metadata, \(backups) }",
        ]
    }

    private func controller(_ controller: LabRecord.Host) -> String {
        """
            - { name: \(controller.name), host: \(controller.address), port: \(self.record.ports.controller), \
        id: \(controller.number), datacenter: lab,\(self.labels(controller)) ssh: \(self.ssh(controller)) }
        """
    }

    private func member(_ member: LabRecord.Host) -> String {
        let directory = self.layout.host(member.name)
        let logs = ", log_dir: \(Self.quote(self.record.separatesLogs ? directory.separateLogs : directory.data))"
        return """
                - { name: \(member.name), host: \(member.address), port: \(self.record.ports.client), datacenter: lab, \
            voter: true, data_dir: \(Self.quote(directory.data))\(logs), ssh: \(self.ssh(member)) }
            """
    }

    private func broker(_ broker: LabRecord.Host) -> String {
        let controller = self.record.setup.mode == .combined ? " controller_port: \(self.record.ports.controller)," : ""
        return """
                - { name: \(broker.name), host: \(broker.address), port: \(self.brokerPort),\(controller) id: \(broker.number), \
            datacenter: lab,\(self.labels(broker)) ssh: \(self.ssh(broker)) }
            """
    }

    /// Returns the labels by which the assessment finds a Kafka server's data.
    private func labels(_ host: LabRecord.Host) -> String {
        guard let setup = self.record.kafka else {
            return ""
        }
        let directory = self.layout.host(host.name)
        var labels: [String] = []
        if self.record.brokers.contains(host) {
            let paths = setup.logPaths.map { "\(directory.directory)/\($0)" }
            labels.append("log_dirs: \(Self.quote(paths.joined(separator: ",")))")
        }
        if self.record.controllers.contains(host) {
            labels.append("metadata_dir: \(Self.quote(directory.metadata))")
        }
        return " labels: { \(labels.joined(separator: ", ")) },"
    }

    private func ssh(_ host: LabRecord.Host) -> String {
        """
        { port: \(self.record.ports.ssh), user: \(Self.quote(self.record.loginUser)), \
        host_key: \(Self.quote(host.hostKey)) }
        """
    }

    private func service(_ service: Service) -> String {
        let verbs = ["start", "stop", "restart", "status", "logs"].map { verb in
            // A status command cannot distinguish a crash from a stop, but the `systemctl` of a Kafka lab can.
            verb == "status" && self.record.kafka != nil
                ? "systemctl: \(service.rawValue)"
                : "\(verb): [\(Self.quote(self.layout.serviceCommand)), \(service.rawValue), \(verb)]"
        }
        return "  \(service.rawValue): { \(verbs.joined(separator: ", ")) }"
    }

    /// Returns a double-quoted scalar.
    ///
    /// The text is already printable ASCII, so only two characters need escaping.
    static func quote(_ text: String) -> String {
        "\"" + text.map { $0 == "\"" || $0 == "\\" ? "\\\($0)" : String($0) }.joined() + "\""
    }
}
