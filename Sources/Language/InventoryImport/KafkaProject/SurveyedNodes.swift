// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaSurvey
import RunPlan
import RunVocabulary

/// The nodes of a surveyed cluster as entries of the configuration, and what is unknown about them.
struct SurveyedNodes {
    /// The most characters of a note, which may quote a server.
    private static let noteLimit = 500

    /// The entries of each list under `cluster`, as YAML.
    private(set) var entries: [ImportedNode.List: [String]] = [:]
    /// One line of printable ASCII for each value that could not be read.
    private(set) var gaps: [String] = []
    /// The ZooKeeper nodes whose `data_dir` is unknown.
    private(set) var membersWithoutData: [String] = []
    private let survey: ClusterSurvey

    init(_ survey: ClusterSurvey, connectWorkers: [HostAndPort]) {
        self.survey = survey
        if survey.clusterID == nil {
            self.note("the cluster id: the broker reported none")
        }
        for (query, subject) in [(KafkaProbeSpec.replication, "the replicas"), (.transactions, "hanging transactions")]
        {
            if let reason = survey.unsupported[query.rawValue] {
                self.note("\(subject): \(reason). The runbooks that need them are left out")
            }
        }
        for broker in survey.brokers {
            self.add(broker: broker)
        }
        for id in survey.absentBrokers {
            self.add(absentBroker: id)
        }
        for controller in survey.dedicatedControllers {
            self.add(controller: controller)
        }
        self.addMembers()
        if let problem = survey.quorumProblem {
            let what = survey.isKRaft ? "the controllers" : "the ZooKeeper servers"
            self.note("\(what): \(problem). Add them, and the runbook for a lost quorum")
        }
        for (index, worker) in connectWorkers.enumerated() {
            self.add("connect\(index + 1)", worker, to: .other, [("roles", "[kafka_connect]")])
        }
    }

    func has(_ list: ImportedNode.List) -> Bool { self.entries[list] != nil }

    var summary: String {
        let mode =
            self.survey.isKRaft ? (self.survey.hasCombinedNodes ? "KRaft in combined mode" : "KRaft") : "ZooKeeper mode"
        let nouns: [(ImportedNode.List, String)] = [
            (.brokers, "broker"), (.controllers, "controller"), (.zookeeper, "ZooKeeper server"),
            (.other, "Connect worker"),
        ]
        let counts = nouns.compactMap { list, noun in
            self.entries[list].map { "\($0.count) \(noun)\($0.count == 1 ? "" : "s")" }
        }
        return ([mode] + counts).joined(separator: ", ") + (self.survey.product.map { " (\($0))" } ?? "")
    }

    // MARK: Kafka

    private mutating func add(broker: ClusterSurvey.Server) {
        let name = "kafka\(broker.id)"
        let directories = broker.settings?.logDirectories ?? []
        let voter = self.survey.controllers.first { $0.id == broker.id }
        let labels: FlowYAML.Fields = [
            ("log_dirs", directories.isEmpty ? nil : FlowYAML.scalar(directories.joined(separator: ","))),
            ("metadata_dir", self.survey.isKRaft ? broker.settings?.ownMetadataDirectory.map(FlowYAML.scalar) : nil),
        ]
        let fields: FlowYAML.Fields = [
            ("controller_port", voter.map { "\($0.address.port)" }), ("id", "\(broker.id)"),
            ("rack", broker.rack.map(FlowYAML.scalar)), ("labels", FlowYAML.mapping(labels)),
        ]
        self.add(name, broker.address, to: .brokers, fields)
        if directories.isEmpty {
            self.note("log.dirs of \(name): \(broker.problem ?? "it reported none"). Set its label 'log_dirs'")
        } else if directories.contains(where: { !$0.hasPrefix("/") }) {
            self.note("log.dirs of \(name): a path is relative to the broker's process. Correct its label 'log_dirs'")
        }
        if let voter, voter.address.host != broker.address.host {
            self.note(
                "whether \(name) accepts controller connections at its 'host': the quorum uses \(voter.address.host)"
            )
        }
    }

    private mutating func add(absentBroker id: Int) {
        guard let voter = self.survey.controllers.first(where: { $0.id == id }), let other = self.survey.brokers.first,
            let address = HostAndPort(host: voter.address.host, port: other.address.port)
        else {
            self.note("the address of broker \(id), which holds replicas and is down. Add it to 'kafka_brokers'")
            return
        }
        // Without this node the quorum would seem smaller than it is.
        let fields: FlowYAML.Fields = [("controller_port", "\(voter.address.port)"), ("id", "\(id)")]
        self.add("kafka\(id)", address, to: .brokers, fields, comment: "guess: port")
        self.note(
            "the port, rack and log.dirs of kafka\(id), which is down. Check its 'port', and set its label 'log_dirs'"
        )
    }

    private mutating func add(controller: ClusterSurvey.Server) {
        let name = "controller\(controller.id)"
        let directory = controller.settings?.metadataDirectory
        let labels = FlowYAML.mapping([("metadata_dir", directory.map(FlowYAML.scalar))])
        self.add(name, controller.address, to: .controllers, [("id", "\(controller.id)"), ("labels", labels)])
        if directory == nil {
            self.note("metadata.log.dir of \(name): \(controller.problem ?? "it reported none")")
        }
    }

    // MARK: ZooKeeper

    private mutating func addMembers() {
        let members = self.survey.members
        let ids = Set(members.compactMap(\.id))
        for (index, member) in members.enumerated() {
            let name = "zk\(ids.count == members.count ? member.id ?? 0 : index + 1)"
            let data = member.dataDirectory.flatMap { $0.hasPrefix("/") ? $0 : nil }
            let log = member.logDirectory.flatMap { $0.hasPrefix("/") && $0 != data ? $0 : nil }
            let fields: FlowYAML.Fields = [
                ("id", member.id.map { "\($0)" }), ("voter", member.isVoter ? nil : "false"),
                ("data_dir", data.map(FlowYAML.scalar)), ("log_dir", log.map(FlowYAML.scalar)),
            ]
            self.add(name, member.address, to: .zookeeper, fields)
            self.membersWithoutData += data == nil ? [name] : []
            if let problem = member.problem {
                self.note("the id and the directories of \(name): \(problem)")
            }
        }
        if let size = members.map(\.ensemble.count).max(), size > members.count {
            self.note(
                "\(size - members.count) of the \(size) ZooKeeper servers, which zookeeper.connect omits. Add them"
            )
        }
    }

    // MARK: Entries

    private mutating func add(
        _ name: String,
        _ address: HostAndPort,
        to list: ImportedNode.List,
        _ fields: FlowYAML.Fields,
        comment: String? = nil
    ) {
        let head: FlowYAML.Fields = [
            ("name", name), ("host", FlowYAML.scalar(address.host)), ("port", "\(address.port)"),
        ]
        self.entries[list, default: []].append(
            (FlowYAML.mapping(head + fields) ?? "") + (comment.map { "  # \($0)" } ?? "")
        )
    }

    private mutating func note(_ text: String) {
        self.gaps.append(Self.line(text))
    }

    /// Returns a text that may quote a server as one line of printable ASCII.
    static func line(_ text: String) -> String {
        let scalars = text.unicodeScalars.prefix(Self.noteLimit).map { (" "..."~").contains($0) ? Character($0) : "?" }
        return String(scalars)
    }
}
