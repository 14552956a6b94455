// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The layout of the lab's directory.
///
/// ```
/// .selfheal-lab           marks the directory as ours; written first, removed last
/// lab.json                what was built, and what was broken since
/// selfheal.yaml           the configuration for the engine
/// ssh_config              for users: ssh -F ssh_config zk1
/// id_ed25519              the client's key, and .pub
/// bin/service             replaces systemctl
/// bin/kafka               runs Kafka's own scripts, in a lab with real brokers
/// ledger                  every start and stop that a host was asked for: time, host, service, verb
/// brokers/                the live brokers and the controller
/// store/  notices.jsonl   the engine's own
/// hosts/zk1/              one host: its disk
///     data/  log/  run/  etc/  home/  services/
/// ```
struct Layout: Hashable, Sendable {
    let directory: String

    var marker: String { "\(self.directory)/.selfheal-lab" }
    var record: String { "\(self.directory)/lab.json" }
    var recordLock: String { "\(self.directory)/lab.lock" }
    var configuration: String { "\(self.directory)/selfheal.yaml" }
    var sshConfiguration: String { "\(self.directory)/ssh_config" }
    var knownHosts: String { "\(self.directory)/known_hosts" }
    var identity: String { "\(self.directory)/id_ed25519" }
    var serviceDirectory: String { "\(self.directory)/bin" }
    var serviceCommand: String { "\(self.serviceDirectory)/service" }
    var store: String { "\(self.directory)/store" }
    var notices: String { "\(self.directory)/notices.jsonl" }
    /// The directory in which the stand-in brokers share their state.
    var brokerRegistry: String { "\(self.directory)/brokers" }
    var backups: String { "\(self.directory)/backups" }
    var loginCommand: String { "\(self.serviceDirectory)/login" }
    var kafkaCommand: String { "\(self.serviceDirectory)/kafka" }
    var kafkaEnvironment: String { "\(self.directory)/kafka.env" }
    var kafkaPassword: String { "\(self.directory)/kafka-password" }
    /// The client properties for the SASL listener.
    var commandConfiguration: String { "\(self.directory)/client.properties" }
    var hosts: String { "\(self.directory)/hosts" }

    func host(_ name: String) -> HostLayout { HostLayout(directory: "\(self.hosts)/\(name)") }
}

/// One host's directory, which represents its disk.
struct HostLayout: Hashable, Sendable {
    let directory: String

    var data: String { "\(self.directory)/data" }
    /// The directory of the transaction logs, if they are kept separately.
    var separateLogs: String { "\(self.directory)/datalog" }
    var log: String { "\(self.directory)/log" }
    var run: String { "\(self.directory)/run" }
    var etc: String { "\(self.directory)/etc" }
    var home: String { "\(self.directory)/home" }
    var services: String { "\(self.directory)/services" }
    var hostKey: String { "\(self.etc)/ssh_host_ed25519_key" }
    var sshdConfiguration: String { "\(self.etc)/sshd_config" }
    var zooKeeperConfiguration: String { "\(self.etc)/zoo.cfg" }
    var kafkaConfiguration: String { "\(self.etc)/server.properties" }
    /// KRaft's `metadata.log.dir`.
    var metadata: String { "\(self.directory)/metadata" }
    var loggingConfiguration: String { "\(self.etc)/log4j.properties" }

    var all: [String] { [self.data, self.log, self.run, self.etc, self.home, self.services] }

    /// The file that lists logins that outlived their SSH server; see ``LabCluster/heal(within:at:)``.
    var orphans: String { "\(self.run)/orphans" }

    func daemon(_ service: Service) -> String { "\(self.services)/\(service.rawValue)" }
    /// The file that receives a service's standard output and standard error.
    func output(_ service: Service) -> String { "\(self.log)/\(service.rawValue).log" }
    func pidFile(_ service: Service) -> String { "\(self.run)/\(service.rawValue).pid" }
}

/// A service that a host's service command can start and stop.
package enum Service: String, Hashable, Sendable, CaseIterable, Codable {
    case zookeeper
    case kafka
    case kafkaController = "kafka_controller"
    case producer
    case consumer
    case sshd
}
