// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
import HostCommands
import ProbeKafka
import ProbeZooKeeper
package import Probes
package import RunActions
package import RunPlan
package import RunVocabulary
package import SSHClient

/// Probes nodes over sockets, and their disks over SSH.
///
/// A refused connection is a definite answer. After a timeout the fact is omitted and the problem is named, so
/// expressions see it as unknown.
package struct LiveProbeRunner: Sendable {
    /// The maximum number of targets probed concurrently.
    package static let width = Inventory.probeConcurrency
    /// The lower limit for brokers, whose responses about a large cluster are long.
    private static let brokerWidth = 32
    private(set) var prober: SocketProber
    let ssh: SSHProbeRunner
    let kafkaKeys = KafkaKeys()
    let witnesses = BrokerWitnesses()
    let kafkaMemory: KafkaMemory
    var sharing = KafkaSharing.none
    /// Whether an HTTP probe is that of a monitor which judges the last answer.
    var followsRedirects = false
    let requests: RequestLedger
    let learned: LearnedFacts
    /// The libcurl client.
    ///
    /// Without it, TLS and `https` probes are unavailable.
    let transfer: CurlTransfer?
    /// A PEM file of certificate authorities to trust instead of the system's.
    let trustedAuthorities: String?
    /// The path of the file that lists the system's name servers.
    let resolverFile: String
    let observationTimeout: Milliseconds
    /// The values behind the references in monitors, endpoints and probe steps.
    let secrets: ConfiguredSecrets
    /// The inputs of the `failover` and `takeover` probes, which only runs have.
    package var failover: FailoverContext?
    /// The variables that hold the configuration's secrets, which Kafka's tools on this machine do not inherit.
    package var hiddenVariables: Set<String> = []
    /// Set while the command of an `ssh` probe is to run on this machine.
    var localEnvironment: LocalEnvironment?
    /// The number of bytes kept of a command's stream or a response's body.
    private(set) var outputLimit = OutputLimit.standard

    /// Creates a runner.
    ///
    /// A node that does not answer within the timeout is unknown.
    package init(
        prober: SocketProber,
        client: SSHClient,
        transfer: CurlTransfer? = nil,
        trustedAuthorities: String? = nil,
        resolverFile: String = "/etc/resolv.conf",
        observationTimeout: Milliseconds = Inventory.probeTimeout,
        requests: RequestLedger = RequestLedger(),
        learned: LearnedFacts = LearnedFacts(),
        kafkaMemory: KafkaMemory = KafkaMemory(),
        secrets: ConfiguredSecrets = ConfiguredSecrets()
    ) {
        self.prober = prober
        self.ssh = SSHProbeRunner(client: client)
        self.transfer = transfer
        self.trustedAuthorities = trustedAuthorities
        self.resolverFile = resolverFile
        self.observationTimeout = observationTimeout
        self.requests = requests
        self.learned = learned
        self.kafkaMemory = kafkaMemory
        self.secrets = secrets
    }

    package var executor: (any TaskExecutor)? { self.prober.executor }

    package func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
        let runner = (order.question.readsCluster ? self.forOneReading() : self).keeping(order.outputLimit)
        guard !order.targets.isEmpty else {
            let facts = await runner.ask(revealing: order.question, of: nil, in: inventory, order.timeout)
            return [ProbeReport(target: nil, facts: facts)]
        }
        var width = Self.width
        if case .kafka = order.question { width = Self.brokerWidth }
        let rounds = SharedQueries<KafkaRound>()
        return await self.each(order.targets, concurrency: width) { target in
            guard let node = inventory[target]?.becoming(order.become) else {
                return .failed(.unconfigured, "\(target) is not in the inventory")
            }
            // The mirror probe also asks a broker of the source cluster.
            let spansClusters =
                if case .generic(let call) = order.question { call.descriptor == .mirror } else { false }
            let inventory = spansClusters ? inventory : inventory.cluster(of: node)
            if case .kafka(let questions) = order.question {
                var runner = runner
                runner.sharing = .request(rounds)
                return await runner.askKafka(questions, of: node, in: inventory, order.timeout)
            }
            let question = order.question(for: target)
            if case .ssh(let words) = question, let site = order.tools?.site(on: node, in: inventory) {
                var runner = runner
                runner.localEnvironment = site.isLocal ? LocalEnvironment(without: self.hiddenVariables) : nil
                let command = site.command(words, timeout: order.timeout)
                let node = node.becoming(order.become ?? site.become.map { .user($0) })
                return await runner.ask(revealing: .ssh(command), of: node, in: inventory, order.timeout)
            }
            return await runner.ask(revealing: question, of: node, in: inventory, order.timeout)
        }
    }

    /// Returns a runner that tries each port that is known to be silent only once, and briefly.
    package func forOneReading() -> Self {
        var runner = self
        runner.prober = self.prober.forOneReading()
        return runner
    }

    /// Returns a runner with another output limit, or with the same if it is `nil`.
    func keeping(_ outputLimit: Int?) -> Self {
        var runner = self
        runner.outputLimit = outputLimit ?? self.outputLimit
        return runner
    }

    /// Returns the kept part of a body, and marks it if it is not the whole or is not UTF-8.
    func facts(ofBody body: [UInt8], isTruncated: Bool) -> [String: Fact] {
        var facts: [String: Fact] = ["body": .string(String(decoding: body.prefix(self.outputLimit), as: UTF8.self))]
        facts[OutputLimit.cutFact] = isTruncated || body.count > self.outputLimit ? .strings(["body"]) : nil
        facts[OutputText.nonUTF8Fact] = OutputText.nonUTF8(among: ["body": body]).map { .strings($0) }
        return facts
    }

    package func each(
        _ targets: [NodeName],
        concurrency width: Int = Self.width,
        _ healthCheck: @escaping @Sendable (NodeName) async -> [String: Fact]
    ) async -> [ProbeReport] {
        if targets.count == 1 {
            return [ProbeReport(target: targets[0], facts: await healthCheck(targets[0]))]
        }
        return await withTaskGroup(of: (Int, ProbeReport).self) { group in
            var reports = [ProbeReport?](repeating: nil, count: targets.count)
            var next = 0
            while next < min(width, targets.count) {
                let index = next
                group.addTask { (index, ProbeReport(target: targets[index], facts: await healthCheck(targets[index]))) }
                next += 1
            }
            while let (index, report) = await group.next() {
                reports[index] = report
                if next < targets.count {
                    let index = next
                    group.addTask {
                        (index, ProbeReport(target: targets[index], facts: await healthCheck(targets[index])))
                    }
                    next += 1
                }
            }
            return reports.compactMap { $0 }
        }
    }

    // MARK: Probes

    func ask(
        _ question: ProbeRequest.Question,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        switch (question, node) {
        case (.tcp(let port), let node?): await self.askTCP(port, of: node, timeout)
        case (.zookeeper(let questions), let node?):
            await self.askZooKeeper(questions, of: node, in: inventory, timeout)
        case (.http(let url, let port, let path), let node):
            await self.askHTTP(url: url, port: port, path: path, of: node, in: inventory, timeout)
        case (.generic(let call), let node): await self.send(call, to: node, in: inventory, timeout)
        case (.ssh(let words), let node?): await self.askSSH(words, of: node, timeout)
        case (.kafka, _), (_, nil): .failed(.unconfigured, "the probe needs a target")
        }
    }

    func askTCP(_ name: String, of node: Node, _ timeout: Milliseconds) async -> [String: Fact] {
        guard let port = node.port(named: name).flatMap({ UInt16(exactly: $0) }) else {
            return .failed(.unconfigured, "\(node.name) has no port '\(name)'")
        }
        let reply = await self.prober.exchange(
            SocketExchange(address: node.host, port: port, until: .connected, timeout: timeout.duration)
        )
        var facts: [String: Fact] = ["latency": .span(Milliseconds(reply.totalDuration))]
        switch reply.outcome {
        case .completed:
            facts["open"] = .bool(true)
            facts["answered"] = .bool(true)
            facts["problem"] = .string("")
        case .refused:
            facts["open"] = .bool(false)
            facts["answered"] = .bool(false)
            facts["problem"] = .string("connection refused")
        default:
            facts["problem"] = .string("\(reply.outcome)")
            facts.setFailure(ProbeFailureKind(reply.outcome))
        }
        return facts
    }

    // MARK: ZooKeeper

    private func askZooKeeper(
        _ questions: [RunPlan.ZooKeeperProbeSpec],
        of node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        guard let probe = ZooKeeperProbe(of: node, in: inventory, timeout: timeout) else {
            return .failed(.unconfigured, "\(node.name) has no port 'client'")
        }
        let asked = Set(questions.compactMap { ProbeZooKeeper.ZooKeeperProbeSpec(rawValue: $0.rawValue) })
        let start = ContinuousClock.now
        var answers: ZooKeeperAnswers
        let latency: Milliseconds
        if asked.contains(.diskEpoch) {
            async let disk = self.readDisk(of: node, in: inventory, timeout)
            answers = await probe.ask(asked, using: self.prober)
            latency = Milliseconds(ContinuousClock.now - start)
            answers.disk = await disk
        } else {
            answers = await probe.ask(asked, using: self.prober)
            latency = Milliseconds(ContinuousClock.now - start)
        }
        let others =
            answers.refusesClients ? ZooKeeperProbe.otherVoters(of: node, in: inventory, timeout: timeout) : []
        var facts = await probe.report(from: answers, otherVoters: others, using: self.prober).facts
        facts["latency"] = .span(latency)
        if asked.contains(.diskEpoch) {
            facts["log_dir"] = .string(answers.disk?.logDirectory ?? node.logDirectory)
            facts["zxid_gaps"] = answers.disk.map {
                .strings($0.gaps.map { "\($0.lowerBound.rawValue)-\($0.upperBound.rawValue)" })
            }
            facts.merge(await self.historyFacts(of: node, in: inventory)) { $1 }
        }
        return facts
    }
}

extension ProbeRequest.Question {
    /// Whether it reads the servers of a Kafka cluster, which a repair does several times before its first start.
    ///
    /// The other probes keep their whole timeout, because a step may use it to wait for a host or to prove an outage.
    fileprivate var readsCluster: Bool {
        switch self {
        case .kafka, .zookeeper: true
        case .generic(let call): call.descriptor == .kraftLog || call.descriptor == .kafkaStorage
        case .tcp, .http, .ssh: false
        }
    }
}

extension ZooKeeperReport {
    /// The report as facts with the language's field names.
    ///
    /// Unknown values are omitted.
    var facts: [String: Fact] {
        var facts: [String: Fact] = ["problem": .string(self.problem ?? "")]
        facts.setFailure(.first(among: self.failures.map(ProbeFailureKind.init)))
        facts["answered"] = self.answered.map { .bool($0) }
        facts["serving"] = self.serving.map { .bool($0) }
        facts["mode"] = self.mode.map { .string($0.name) } ?? (self.serving == false ? .string("") : nil)
        // Later transactions may follow the readable part, so ranking by this zxid would be a guess.
        facts["zxid"] =
            self.isZxidLowerBound
            ? .unknown("the end of the newest log could not be read") : self.zxid.map { .int($0.rawValue) }
        facts["epoch"] = self.epoch.map { .int($0) }
        facts["cluster_id"] = self.clusterID.map { .string($0) }
        facts["node_count"] = self.nodeCount.map { .int(Int64($0)) }
        facts["synced_followers"] = self.syncedFollowers.map { .int(Int64($0)) }
        facts["quorum_size"] = self.quorumSize.map { .int(Int64($0)) }
        facts["version"] = self.version.map { .string($0) }
        if self.data != .unknown {
            facts["data"] = .string(self.data.rawValue)
        }
        if case .emptyTree(let time) = self.origin {
            facts["first_record_time"] = .int(time ?? .max)
        }
        facts["last_record_time"] = self.lastRecordTime.map { .int($0) }
        return facts
    }
}
