// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaSurvey
import RunPlan
import RunVocabulary
import SelfhealConfiguration

/// The file with the values that a cluster cannot tell.
///
/// A watched runbook is refused without SSH access, service commands and approvers, so the file has guesses for them.
struct SiteFile {
    let survey: ClusterSurvey
    let nodes: SurveyedNodes
    let user: String?
    let login: SSHAccess?
    let hosts: HostSettings

    private var isSecured: Bool { self.survey.access.encryption != nil || self.survey.access.login != nil }

    /// The values that the user must supply or confirm, most urgent first.
    var tasks: [String] {
        let members = self.nodes.membersWithoutData
        let needsLogin =
            self.survey.settings?.controllerProtocol?.hasPrefix("SASL") == true && self.survey.access.login == nil
        let tasks: [(isOpen: Bool, text: String)] = [
            (self.login == nil, "ssh: the user and the private key with which Selfheal logs in to the nodes"),
            (self.login == nil, "host keys: run 'selfheal inventory scan-keys', and compare the fingerprints"),
            (
                self.hosts.guessed.contains("services"),
                "services: the systemd units or containers, or the commands that start and stop the servers"
            ),
            (
                self.hosts.guessed.contains("become"),
                "ssh.become: the owner of the servers' data, unless the login may read and write it"
            ),
            (
                self.login?.user != "root",
                "rights: the login must control the services and run sh as the owner of the data; 'selfheal doctor' prints the missing sudoers lines"
            ),
            (true, "people: the approvers; some steps need two, with the roles sre and kafka_owner"),
            (true, "notifications: a channel 'oncall' that reaches people, such as Slack or PagerDuty"),
            (
                self.hosts.guessed.contains("kafka_bin"),
                "settings.kafka_bin: the directory of Kafka's tools on the brokers"
            ),
            (
                self.hosts.guessed.contains("server_config"),
                "settings.server_config: the brokers' properties file, with which an empty disk is formatted"
            ),
            (
                self.isSecured,
                "settings.command_config: a client properties file on the brokers, with which Kafka's tools log in"
            ),
            (needsLogin, "kafka.controllers.sasl: the login for the controllers' listener"),
            (
                self.survey.zooKeeperEncryption != nil,
                "cluster.zookeeper_tls: the authority and the client certificate for ZooKeeper"
            ),
            (!members.isEmpty, "data_dir of \(members.joined(separator: ", ")): the directory with ZooKeeper's 'myid'"),
            (
                self.nodes.has(.controllers) && self.survey.sharedMetadataDirectory == nil,
                "defaults.kraft_quorum_loss.metadata_folder: the controllers' metadata.log.dir"
            ),
            (
                true,
                "consumers: a node with the role 'consumer' and the label 'group' for each one that may be restarted"
            ),
            (
                true,
                "a reserve in each log directory, to delete when the disk is full: fallocate -l 20G DIRECTORY/selfheal-reserve"
            ),
        ]
        return tasks.filter(\.isOpen).map(\.text)
    }

    var text: String {
        let head =
            ["# The values of your site. Those marked 'guess' were not read from the cluster."]
            + KafkaProject.comment("Could not be read:", self.hosts.gaps)
            + KafkaProject.comment("Still to supply:", self.tasks) + [
                "#", "# Then run 'selfheal doctor', and start 'selfheal serve'.",
            ]
        let sections = [
            head, ["include: [\(KafkaProject.clusterPath)]"], self.cluster, self.kafka, self.ssh, self.services,
            self.people,
            Self.notifications, self.settings,
        ]
        return sections.filter { !$0.isEmpty }.map { $0.joined(separator: "\n") + "\n" }.joined(separator: "\n")
    }

    // MARK: Guesses

    private var cluster: [String] {
        var lines = ["cluster:", "  name: kafka  # in messages"]
        lines += self.survey.zooKeeperEncryption.map { ["  zookeeper_tls: \(Self.text(of: $0))  # guess"] } ?? []
        for list in ImportedNode.List.allCases {
            let own = (self.hosts.overrides[list] ?? []).map { "    \($0)" }
            let members = list == .zookeeper ? self.nodes.membersWithoutData : []
            if !own.isEmpty || !members.isEmpty {
                lines += ["  \(own.isEmpty ? "# " : "")\(list.rawValue):"] + own
                lines += members.map { "  #   \($0): { data_dir: /var/lib/zookeeper }" }
            }
        }
        return lines + [
            "  # nodes:",
            "  #   - { name: billing1, host: billing1.example.com, roles: [consumer], labels: { group: billing } }",
        ]
    }

    private var ssh: [String] {
        let guesses = [
            "user: selfheal  # guess", "identity_file: id_ed25519  # guess",
            "known_hosts: known_hosts  # filled by 'selfheal inventory scan-keys'",
        ]
        var lines = self.login.map { Self.entries(of: $0) } ?? guesses
        lines.append("require_host_principals: true  # a host certificate must name its host")
        if !self.hosts.roles.isEmpty {
            lines += ["roles:  # scripts run as the owner of the data"] + self.hosts.roles.map { "  \($0)" }
        } else if self.hosts.guessed.contains("become") {
            lines.append("# roles: { kafka_broker: { become: { user: kafka, receipts: /var/lib/selfheal-kafka } } }")
        }
        return ["ssh:"] + lines.map { "  \($0)" }
    }

    private static func entries(of login: SSHAccess) -> [String] {
        FlowYAML.entries([
            ("user", FlowYAML.scalar(login.user)), ("port", "\(login.port)"),
            ("identity_file", FlowYAML.scalar(login.identityFile)),
            ("known_hosts", login.knownHosts.map(FlowYAML.scalar) ?? KafkaProject.knownHostsPath),
            ("become", FlowYAML.mapping([("password", Self.reference(to: login.sudoPassword))])),
        ])
    }

    private var services: [String] {
        ["services:"] + self.hosts.services.map { "  \($0)" }
    }

    private var people: [String] {
        let login = self.user.flatMap { Characters.isName($0) ? "unix_user: \(FlowYAML.scalar($0)), " : nil } ?? ""
        return [
            "people:", "  - { name: you, \(login)roles: [sre, kafka_owner] }  # guess",
            "  - { name: colleague, roles: [sre, kafka_owner] }  # guess; cannot approve without a 'unix_user'",
            "security: { rbac: { permissions: { sre: [\"*:*\"] } } }  # role sre may do everything, also in the console",
        ]
    }

    private static let notifications = [
        "notifications:", "  channels:",
        "    oncall: { kind: console }  # guess; only writes to the daemon's standard error", "",
        "watch:", "  channels: [oncall]", "  ask: { from: [\"role:sre\"] }  # the approvers of a runbook's start",
        "  unattended_repairs: false  # true starts crashed nodes and restarts hung ones without an approval",
    ]

    private var settings: [String] {
        ["settings:"] + self.hosts.paths.map { "  \($0)" }
            + (self.isSecured ? ["  command_config: /opt/kafka/config/admin.properties  # guess"] : [])
    }

    // MARK: Secured listeners

    private var kafka: [String] {
        let access = self.survey.access
        let controllers = access.controllers.map { FlowYAML.mapping(self.fields($0.encryption, $0.login)) ?? "{}" }
        let entries = FlowYAML.entries(self.fields(access.encryption, access.login) + [("controllers", controllers)])
        return entries.isEmpty ? [] : ["kafka:"] + entries.map { "  \($0)" }
    }

    private func fields(_ encryption: TLSOptions?, _ login: KafkaAccess.Login?) -> FlowYAML.Fields {
        let isExposed =
            encryption == nil && login?.mechanism.sendsSecret == true
            && (self.survey.brokers + self.survey.controllers).contains { !$0.address.host.isLoopbackHost }
        let sasl = login.flatMap { Self.text(of: $0, allowsUnencrypted: isExposed) }
        return [("tls", encryption.map { Self.text(of: $0) }), ("sasl", sasl)]
    }

    private static func text(of encryption: TLSOptions) -> String {
        let files = [
            ("ca_file", encryption.authorities), ("certificate", encryption.certificate), ("key", encryption.key),
        ]
        return FlowYAML.mapping(files.map { ($0.0, $0.1.map(FlowYAML.scalar)) }) ?? "true"
    }

    private static func reference(to secret: SecretSource?) -> String? {
        switch secret {
        case .variable(let name): FlowYAML.quoted("${\(name)}")
        case .file(let path): FlowYAML.quoted("${file:\(path)}")
        case .external, nil: nil
        }
    }

    private static func text(of login: KafkaAccess.Login, allowsUnencrypted: Bool) -> String? {
        let reference = Self.reference(to: login.password)
        let fields: FlowYAML.Fields =
            switch login.token {
            case nil: [("user", FlowYAML.scalar(login.user)), ("password", reference)]
            case .program(let words): [("token_command", FlowYAML.list(words))]
            case .endpoint(let url, let scope, let authorities):
                [
                    ("token_url", FlowYAML.scalar(url)), ("client_id", FlowYAML.scalar(login.user)),
                    ("client_secret", reference),
                    ("scope", scope.map(FlowYAML.scalar)), ("ca_file", authorities.map(FlowYAML.scalar)),
                ]
            }
        let exception: FlowYAML.Fields = [("allow_unencrypted", allowsUnencrypted ? "true" : nil)]
        return FlowYAML.mapping([("mechanism", login.mechanism.rawValue)] + fields + exception)
    }
}
