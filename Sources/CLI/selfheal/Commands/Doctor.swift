// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import CurlTransfer
import Doctor
import DoctorChecks
import ExternalSources
import Glibc
import HostCommands
import LiveProbes
import Probes
import ProjectFiles
import RunActions
import RunCore
import RunPlan
import RunPorts
import RunStorage
import RunVocabulary
import RunbookYAML
import SQLiteStorage
import SSHClient
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine

struct DoctorCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Check the libraries, hosts, store, channels and daemon, and suggest fixes.",
        discussion: """
            It also checks the cluster id in ZooKeeper, access to S3 and etcd, and what the configured runbooks need: \
            services, rights, programs, files, and Kafka's tools and version. It prints missing sudoers lines, \
            and changes nothing, except that a configured kafka_canary writes to its topic. \
            Without a configuration it checks only the libraries.

            Exit status: 0 without problems, 1 with problems, 2 for wrong usage, 3 for an internal failure.
            """
    )

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var cluster: ClusterFilter

    @Option(
        parsing: .unconditional,
        help: "The time limit for all hosts together, and again for the runbooks: a duration such as 2m, or seconds."
    )
    var timeout = TimeoutArgument(argument: "1m")

    @Option(help: "The output format.")
    var format = OutputFormat.text

    func validate() throws {
        try self.timeout.validate(atMost: .minutes(60))
    }

    func run() async throws {
        let examination = try await self.examine()
        switch self.format {
        case .json: Terminal.output(examination.json(version: Selfheal.version).prettyText)
        case .text: Terminal.output(DoctorReportText(examination, width: Terminal.width(of: STDOUT_FILENO)).text)
        }
        if !examination.problems.isEmpty {
            throw ExitCode.negativeResult
        }
    }

    private func examine() async throws -> DoctorReport {
        let isThere = access(self.configuration.resolvedPath, F_OK) == 0
        guard self.configuration.isNamed || isThere else {
            return DoctorReport(libraries: await Self.libraries())
        }
        let (all, incomplete) = try self.configuration.loadWithIncompleteChannels()
        let configuration = try all.selectingOrExit(self.cluster.name)
        let sources = await ExternalSources.check(all)
        let clusters = self.cluster.name == nil ? all.perCluster : [configuration]
        async let libraries = Self.libraries()
        async let daemon = DaemonCheck.findings(in: all)
        let checks = ServiceChecks(configuration: all, timeout: min(self.timeout.length, .seconds(10)).duration)
        async let services = checks.findings()
        let store = await Self.store(of: configuration)
        async let pendingIDs = self.clusterIDs(in: clusters)
        async let complete = ChannelFacts.checking(configuration, within: self.timeout.length.duration)
        let nodes = clusters.flatMap(\.inventory.nodes).filter { $0.pod == nil || $0.ssh != nil }
        let hosts = try await self.hosts(nodes, configuration)
        let clusterIDs = await pendingIDs
        let others = incomplete.map { ChannelFacts(name: $0.name, kind: $0.kind, missing: $0.missing) }
        var examination = DoctorReport(
            libraries: await libraries,
            hosts: hosts.map { HostFinding($0) },
            store: StoreFinding(store),
            channels: await complete + others,
            clusterID: clusterIDs.first
        )
        var seen: Set<Finding> = []
        examination.prerequisites =
            Array(clusterIDs.dropFirst())
            + clusters.flatMap { CredentialCheck.findings(in: $0.inventory) }.filter { seen.insert($0).inserted }
            + WatchRules.findings(ofWatching: all, incomplete)
        for source in sources {
            let remedy = "check the server, and the login under '\(source.name):'"
            examination.prerequisites += source.problems.map { Finding(source.name, .wrong, $0, remedy: remedy) }
        }
        examination.prerequisites += await ListenerTLS.findings(in: all) + daemon
        examination.prerequisites += await services + UpgradeCheck.findings(in: all, store)
        examination.prerequisites += clusters.compactMap { CanaryCheck.finding(in: $0.inventory) }
        for cluster in clusters {
            examination.prerequisites += await PodCheck.findings(in: cluster.inventory, secrets: cluster.secrets)
        }
        try await WatchedRunbookChecks(
            configuration: all,
            clusters: clusters,
            incomplete: incomplete,
            timeout: self.timeout.length
        ).add(to: &examination)
        return examination
    }

    /// Inspects the store, or asks its engine if it belongs to another user.
    private static func store(of configuration: SelfhealConfiguration) async -> StoreFacts {
        let (store, state) = (await StoreAccess.inspect(configuration), StoreState(configuration: configuration))
        var facts = StoreFacts(store, directory: configuration.storeDirectory, freeze: await state.freeze())
        guard case .refused = facts.state, state.belongsToAnotherUser else {
            return facts
        }
        do {
            let document = try await OperatorClient(configuration: configuration).read(.storeCounts)
            let counts: StoreCounts = try JSONDecoding.decode(from: JSON(parsing: document.text))
            facts.state = .there(
                schema: counts.schema,
                runs: counts.runs,
                unfinished: counts.unfinished,
                inDoubt: counts.inDoubt
            )
            facts.freeze = counts.freeze?.printable
        } catch {
            let failure = ControlFailure(describing: error)
            facts.state = failure.kind == .noDaemon ? facts.state : .unchecked(failure.text.printable)
        }
        return facts
    }

    private func clusterIDs(in clusters: [SelfhealConfiguration]) async -> [Finding] {
        var findings: [Finding] = []
        for cluster in clusters {
            guard var finding = await self.clusterID(in: cluster.inventory) else {
                continue
            }
            if cluster.hasSeveralClusters {
                finding.detail = "in cluster \(cluster.inventory.clusterName), \(finding.detail)"
            }
            findings.append(finding)
        }
        return findings
    }

    private func clusterID(in inventory: Inventory) async -> Finding? {
        do {
            let prober = try SocketProber()
            let timeout = min(Inventory.probeTimeout, self.timeout.length)
            let finding = await ClusterIDCheck.finding(in: inventory, using: prober, timeout: timeout)
            await prober.shutdown()
            return finding
        } catch {
            return Finding("zookeeper", .unknown, "the cluster id was not checked: \(error)")
        }
    }

    private func hosts(_ nodes: [Node], _ configuration: SelfhealConfiguration) async throws -> [HostFacts] {
        let client: SSHClient
        do {
            try DescriptorLimit.raise(forNodes: nodes.count)
            client = try SSHClient()
        } catch {
            Terminal.printMessage("\(error)")
            throw ExitCode.weFailed
        }
        let visits = HostInspector(client: client, limit: self.timeout.length)
        let family = await StoredIncarnations.knownFamily(in: configuration)
        let facts = await visits.visit(nodes, family: family)
        await client.shutDown()
        return facts
    }

    static func libraries() async -> [LibraryFinding] {
        let loaded = LoadedLibraries(maps: Self.text(of: "/proc/self/maps"))
        let distribution = Distribution(osRelease: Self.text(of: "/etc/os-release"))
        let curl = CurlTransfer.libraryVersion
        let tls = curl?.tls
        let openssl = tls?.hasPrefix("OpenSSL/") ?? false ? tls.map { String($0.dropFirst("OpenSSL/".count)) } : nil
        let versions: [(Library, String?, String?)] = [
            (.libssh, UpstreamVersion(of: SSHClient.libraryVersion)?.description, nil),
            (.libcurl, curl?.version, tls),
            (.libyaml, YAMLDocument.libraryVersion, nil),
            (.sqlite, SQLiteStore.libraryVersion, nil),
            (.openssl, openssl, nil),
        ]
        var findings: [LibraryFinding] = []
        for (library, version, with) in versions {
            let package = await loaded.package(of: library)
            let facts = LibraryFacts(library, version: version, with: with, package: package)
            findings.append(LibraryFinding(facts, on: distribution))
        }
        return findings
    }

    private static func text(of path: String) -> String {
        switch TextFile.read(path) {
        case .success(let bytes): String(decoding: bytes, as: UTF8.self)
        case .failure: ""
        }
    }
}

extension StoreFacts {
    init(_ store: StoreInspection, directory: String, freeze: String?) {
        let outlook = store.status
        let state: State =
            switch outlook.state {
            case .missing(let nearest, let isWritable): .missing(nearest: nearest, isWritable: isWritable)
            case .refused(let error): .refused(error.message)
            case .there(let schema, let runs, let unfinished, let inDoubt):
                .there(schema: schema, runs: runs, unfinished: unfinished, inDoubt: inDoubt)
            }
        self.init(
            directory: directory,
            state: state,
            engine: outlook.engine,
            freeBytes: outlook.freeBytes,
            freeze: freeze
        )
        (self.database, self.leader, self.problems) = (store.database, store.leader, store.problems)
        self.walRefusal = store.walRefusal
    }
}
