// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CurlTransfer
import LiveProbes
import MonitorProbes
import Probes
import RunActions
import RunPlan
import RunVocabulary
import SSHClient
import SelfhealConfiguration
import SelfhealEngine

/// Runs one probe as a runbook would, and shows the result that expressions see.
struct ProbeCommand: AsyncParsableCommand {
    /// A kind of probe, or `monitors`.
    struct Kind: ExpressibleByArgument {
        static let allValueStrings = ProbeDescriptor.all.map(\.name) + ["monitors"]

        let rawValue: String

        init?(argument: String) {
            guard Self.allValueStrings.contains(argument) else {
                return nil
            }
            self.rawValue = argument
        }

        var isMonitors: Bool { self.rawValue == "monitors" }
        var generic: ProbeDescriptor? { ProbeDescriptor.generic(named: self.rawValue) }
        var needsTargets: Bool { self.generic.map { $0.portArgument != nil || $0.runsOverSSH } ?? true }
    }

    static let configuration = CommandConfiguration(
        commandName: "probe",
        abstract: "Probe nodes as a runbook would, and print the result.",
        discussion: """
            selfheal probe zookeeper zk1 zk2
            selfheal probe kafka role:kafka_broker --ask metadata --ask replication
            selfheal probe kafka_canary kafka1 --port clients
            selfheal probe tcp role:kafka_broker --port broker
            selfheal probe http kafka1 --port 8080 --path /health
            selfheal probe tls kafka1 --port 9093
            selfheal probe prometheus --url http://prometheus:9090 --query 'up{job="kafka"}'
            selfheal probe kubernetes --namespace kafka --pod kafka-0
            selfheal probe dns --name kafka1.example
            selfheal probe jmx kafka1 --port jmx --mbean java.lang:type=Memory --attribute HeapMemoryUsage --inner used
            selfheal probe ssh zk1 --command "df -P /"
            selfheal probe monitors kafka1
            Exit status: 0 if every node answered (with monitors: is up), 1 if not, 2 for wrong usage, 3 for an internal failure.
            """
    )

    @Argument(help: "The kind of probe: \(Kind.allValueStrings.joined(separator: ", ")).")
    var kind: Kind

    @Argument(
        help:
            "Nodes of the configuration, or role:NAME for all with that role; prometheus, kubernetes and dns need none."
    )
    var targets: [String] = []

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var cluster: ClusterFilter

    @Option(help: "A port's name in the configuration, such as client, or its number.")
    var port: String?

    @Option(help: "http: the path.")
    var path = "/"

    @Option(
        help:
            "The queries. zookeeper: \(known(ZooKeeperProbeSpec.self)); kafka: \(known(KafkaProbeSpec.self))."
    )
    var ask: [String] = []

    @Option(help: "prometheus: the server's address.")
    var url: String?

    @Option(help: "prometheus: an expression in PromQL.")
    var query: String?

    @Option(help: "kubernetes: the namespace of the pods.")
    var namespace: String?

    @Option(help: "kubernetes: one pod.")
    var pod: String?

    @Option(help: "kubernetes: labels, such as app=kafka, in place of --pod.")
    var selector: String?

    @Option(
        help: "dns: the name to resolve. tls: the name that the certificate must have, if it differs from the host."
    )
    var name: String?

    @Option(help: "dns: A or AAAA.")
    var type = DNSAddressType.four

    @Option(help: "dns: the name server, in place of the system's.")
    var server: String?

    @Option(help: "jmx: the MBean.")
    var mbean: String?

    @Option(help: "jmx: the attribute.")
    var attribute: String?

    @Option(help: "jmx: the path within a composite value.")
    var inner: String?

    @Option(
        name: .customLong("arg"),
        help: ArgumentHelp("Another argument of the probe, with its name in runbooks.", valueName: "name=value")
    )
    var arguments: [String] = []

    @Option(help: "ssh: a read-only shell command. plugin, nagios: the program and its arguments.")
    var command: String?

    @Option(
        help:
            "ssh, disk_epoch, kafka_storage: the user that runs it, or 'none' for the login user. Defaults to the node's 'become'."
    )
    var become: String?

    @Option(parsing: .unconditional, help: "The time limit for each node: a duration such as 30s, or seconds.")
    var timeout = TimeoutArgument(argument: "10s")

    @Option(help: "The output format.")
    var format = OutputFormat.text

    func validate() throws {
        if self.targets.isEmpty, self.kind.needsTargets {
            throw ValidationError("name a node of the configuration, or role:NAME")
        }
        try self.timeout.validate(atMost: .minutes(10))
        if self.kind.generic == nil, !self.arguments.isEmpty {
            throw ValidationError("'\(self.kind.rawValue)' does not take --arg")
        }
        if !self.kind.isMonitors {
            _ = try self.question()
        }
    }

    func run() async throws {
        let configuration = try self.configuration.loadForReading().selectingOrExit(self.cluster.name)
        let inventory = self.cluster.name == nil ? configuration.spanningInventory : configuration.inventory
        let nodes = try Self.nodes(self.targets, in: inventory)
        let question = try self.kind.isMonitors ? nil : self.question()
        let prober: SocketProber
        let client: SSHClient
        do {
            try DescriptorLimit.raise(forNodes: nodes.count)
            prober = try SocketProber()
            client = try SSHClient()
        } catch {
            Terminal.printMessage("\(error)")
            throw ExitCode.weFailed
        }
        let transfer = CurlTransfer()
        let timeout = self.timeout.length
        let runner = LiveProbeRunner(
            prober: prober,
            client: client,
            transfer: transfer,
            observationTimeout: timeout,
            requests: RequestLedger(storeDirectory: configuration.storeDirectory),
            learned: LearnedFacts(storeDirectory: configuration.storeDirectory),
            kafkaMemory: StoreState(configuration: configuration).kafkaMemory,
            secrets: configuration.secrets
        )
        let reports: [ProbeReport]
        if let question {
            var order = ProbeRequest(question: question, targets: nodes, timeout: timeout)
            order.become = self.become.map { $0 == "none" ? BecomeChoice.none : .user(Become(user: $0)) }
            reports = await runner.probe(order, in: inventory)
        } else {
            reports = await self.looks(at: nodes, by: runner, in: inventory)
        }
        await transfer.shutdown()
        await client.shutDown()
        await prober.shutdown()
        self.show(reports)
        let word = self.kind.isMonitors ? "serving" : "answered"
        if !reports.allSatisfy({ $0.facts[word] == .bool(true) }) {
            throw ExitCode.negativeResult
        }
    }

    /// Returns the facts of each monitor of each node, including the monitor's name.
    private func looks(
        at nodes: [NodeName],
        by runner: LiveProbeRunner,
        in inventory: Inventory
    ) async -> [ProbeReport] {
        var reports: [ProbeReport] = []
        for node in nodes {
            if inventory[node]?.scheduledMonitors.isEmpty == true {
                let problem = "\(node) has no monitor; give it a 'port', or add one under 'monitoring: { monitors: … }'"
                reports.append(ProbeReport(target: node, facts: ["problem": .string(problem)]))
            }
            for monitor in inventory[node]?.scheduledMonitors ?? [] {
                var report = await runner.healthCheck(at: node, by: monitor.name, in: inventory)
                report.facts["monitor"] = .string(monitor.title)
                reports.append(report)
            }
        }
        return reports
    }

    private func question() throws -> ProbeRequest.Question {
        if let descriptor = self.kind.generic {
            return .generic(try self.call(of: descriptor))
        }
        switch self.kind.rawValue {
        case "zookeeper":
            return .zookeeper(try self.questions(orElse: .srvr))
        case "kafka":
            return .kafka(try self.questions(orElse: .metadata))
        case "tcp":
            guard let port = self.port else {
                throw ValidationError("'tcp' needs --port: a name such as client, or a number")
            }
            return .tcp(port: port)
        case "http":
            guard let port = self.port else {
                throw ValidationError("'http' needs --port: a name such as admin, or a number")
            }
            return .http(url: nil, port: port, path: self.path)
        case "ssh":
            guard let command = self.command, !command.isEmpty else {
                throw ValidationError("'ssh' needs --command, as in --command uptime")
            }
            return .ssh(command.hasPrefix("#!") ? [command] : ["sh", "-c", command])
        default: throw ValidationError("'monitors' runs the monitors from the configuration")
        }
    }

    private func call(of descriptor: ProbeDescriptor) throws -> ProbeCall<String> {
        var values = [
            "port": self.port, "url": self.url, "query": self.query, "namespace": self.namespace, "pod": self.pod,
            "selector": self.selector, "name": self.name, "type": self.type.rawValue, "server": self.server,
            "mbean": self.mbean, "attribute": self.attribute, "path": self.inner, "command": self.command,
        ]
        let options = Set(values.keys)
        // The command probes nodes, so it takes no address in their place.
        let arguments = descriptor.arguments.filter { $0 != descriptor.addressArgument }
        for pair in self.arguments {
            guard let argument = arguments.first(where: { pair.hasPrefix("\($0.name)=") }) else {
                let names = arguments.map(\.name).joined(separator: ", ")
                throw ValidationError("--arg takes NAME=VALUE, and the names of '\(descriptor)' are \(names)")
            }
            values[argument.name] = String(pair.dropFirst(argument.name.count + 1))
        }
        let call = ProbeCall(descriptor, values.filter { name, _ in arguments.contains { $0.name == name } })
        if descriptor == .kubernetes, (call["pod"] == nil) == (call["selector"] == nil) {
            throw ValidationError("'kubernetes' needs either --pod or --selector")
        }
        for argument in arguments {
            let option = options.contains(argument.name) ? "--\(argument.name)" : "--arg \(argument.name)=VALUE"
            // The canary chooses a port of each target.
            let isNeeded = argument.isRequired || argument.type == .port && descriptor != .kafkaCanary
            switch (argument.type, call[argument.name]) {
            case (_, let value) where isNeeded && (value ?? "").isEmpty:
                throw ValidationError("'\(descriptor)' needs \(option)")
            case (.choice(let choices), let value?) where !choices.contains(value):
                throw ValidationError("'\(argument.name)' must be one of \(choices.joined(separator: ", "))")
            case (.secret, let value?) where SecretSource(reference: value) == nil:
                throw ValidationError(
                    "'\(argument.name)' must refer to a secret: write --arg '\(argument.name)=${NAME}' for an "
                        + "environment variable, or --arg '\(argument.name)=${file:/path}'"
                )
            default: break
            }
        }
        return call
    }

    private func questions<Question: RawRepresentable & CaseIterable>(
        orElse usual: Question
    ) throws -> [Question] where Question.RawValue == String {
        let questions = try self.ask.map { word in
            guard let question = Question(rawValue: word) else {
                throw ValidationError(
                    "'\(word)' is not a \(self.kind.rawValue) query; use one of \(known(Question.self))"
                )
            }
            return question
        }
        return questions.isEmpty ? [usual] : questions
    }

    /// Resolves node names and `role:NAME`, or exits with status 2.
    static func nodes(_ targets: [String], in inventory: Inventory) throws -> [NodeName] {
        var names: [NodeName] = []
        for word in targets {
            let isRole = word.hasPrefix("role:")
            let found = inventory.nodes.filter {
                isRole ? $0.roles.contains(String(word.dropFirst("role:".count))) : $0.name.text == word
            }
            guard !found.isEmpty else {
                let known = isRole ? Set(inventory.nodes.flatMap(\.roles)).sorted() : inventory.nodes.map(\.name.text)
                Terminal.printMessage("the configuration has no \(isRole ? "node with the role" : "node") '\(word)'")
                Terminal.printMessage("help: available: \(known.joined(separator: ", "))")
                throw ExitCode.askedWrongly
            }
            names += found.map(\.name).filter { !names.contains($0) }
        }
        return names
    }

    private func show(_ reports: [ProbeReport]) {
        switch self.format {
        case .json:
            let results = reports.map { report in
                JSON.object(
                    [JSONMember("target", report.target.map { .string($0.text) } ?? .null)]
                        + report.facts.sorted { $0.key < $1.key }.map { JSONMember($0.key, $0.value.json) }
                )
            }
            Terminal.output(JSON.array(results).prettyText)
        case .text:
            for report in reports {
                Terminal.printText(report.target?.text ?? "this machine")
                let width = report.facts.keys.reduce(18) { max($0, $1.count + 1) }
                for (name, fact) in report.facts.sorted(by: { $0.key < $1.key }) where fact != .string("") {
                    let padding = String(repeating: " ", count: width - name.count)
                    Terminal.printText("    \(name)\(padding)\(Self.text(name, fact))")
                }
            }
        }
    }

    /// Formats a fact.
    ///
    /// A zxid is shown in hexadecimal like in ZooKeeper's tools, with the epoch in the upper half.
    private static func text(_ name: String, _ fact: Fact) -> String {
        if name == "zxid", case .int(let number) = fact {
            return "0x\(String(UInt64(bitPattern: number), radix: 16)) (\(number))"
        }
        return fact.text
    }
}

/// Lists the valid names of a probe's checks.
private func known<Question: RawRepresentable & CaseIterable>(_: Question.Type) -> String
where Question.RawValue == String {
    Question.allCases.map(\.rawValue).joined(separator: ", ")
}

extension DNSAddressType: ExpressibleByArgument {}

extension Fact {
    fileprivate var json: JSON {
        switch self {
        case .bool(let bool): .bool(bool)
        case .int(let int): .int(int)
        case .string(let string): .string(string)
        case .span(let span): .object([JSONMember("ms", .int(span.count))])
        case .strings(let strings): .array(strings.map { .string($0) })
        case .double(let double): .double(double)
        case .moment: .string(self.text)
        case .samples(let samples):
            .array(
                samples.map { sample in
                    let labels = sample.labels.sorted { $0.key < $1.key }.map { JSONMember($0.key, .string($0.value)) }
                    return .object([JSONMember("labels", .object(labels)), JSONMember("value", .double(sample.value))])
                }
            )
        case .unknown(let reason): .object([JSONMember("unknown", .string(reason))])
        }
    }
}
