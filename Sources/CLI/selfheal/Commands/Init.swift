// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import InventoryImport
import KafkaSurvey
import LiveProbes
import Probes
import ProjectFiles
import RunPlan
import RunVocabulary
import SSHClient
import SelfhealConfiguration
import SelfhealEngine

struct Init: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Create a project: a first runbook with its test, or the monitors and runbooks for a Kafka cluster.",
        discussion: """
            Without --kafka, the project runs without a host. With it, the command reads the cluster, changes nothing \
            there, and lists the values that you must still supply. With --ssh-user it also reads each server's unit or \
            container, user and paths. If one of the files exists, nothing is written.

            The project has the monitor kafka_canary if every broker answers and the login may use the topic \
            'selfheal-canary'. The daemon then creates that topic, and writes to it.

            Exit status: 0 on success, 1 if a file exists or cannot be written or the cluster cannot be read, 2 for \
            wrong usage.
            """
    )

    @Argument(help: "The project's directory, which is created if necessary.")
    var directory = "."

    @Option(help: ArgumentHelp("A broker of the Kafka cluster to watch.", valueName: "host:port"))
    var kafka: String?

    @Option(help: ArgumentHelp("The REST address of a Kafka Connect worker. Repeatable.", valueName: "host:port"))
    var connect: [String] = []

    @Flag(help: "Leave the canary off, so that no monitor creates a topic or writes to Kafka.")
    var noCanary = false

    @Option(parsing: .unconditional, help: "The time limit for each server.")
    var timeout = TimeoutArgument(argument: "10s")

    @OptionGroup(title: "Secured listeners")
    var listener: KafkaAccessOptions

    @OptionGroup(title: "Reading the hosts")
    var ssh: SSHLoginOptions

    private var prefix: String {
        self.directory == "." ? "" : self.directory + (self.directory.hasSuffix("/") ? "" : "/")
    }
    private var place: String { self.prefix.isEmpty ? "" : "in \(self.directory), " }

    func validate() throws {
        guard !self.directory.isEmpty else {
            throw ValidationError("the directory's name is empty")
        }
        try self.timeout.validate(atMost: .minutes(10))
        let access = try self.listener.access()
        guard self.kafka != nil || self.connect.isEmpty && access == KafkaAccess() else {
            throw ValidationError("the options for Connect, TLS and SASL need --kafka HOST:PORT")
        }
        guard try self.ssh.access() == nil || self.kafka != nil else {
            throw ValidationError("the options for SSH need --kafka HOST:PORT")
        }
        guard !self.noCanary || self.kafka != nil else {
            throw ValidationError("--no-canary needs --kafka HOST:PORT")
        }
    }

    func run() async throws {
        guard let kafka = self.kafka else {
            try self.refuseExisting(StarterProject.files.map(\.path), or: "add a runbook with 'selfheal new NAME'")
            try self.write(StarterProject.files)
            Terminal.printMessage(
                """
                next: \(self.place)preview the runbook, and then run it:
                  selfheal check .                             # finds mistakes in the files
                  selfheal test                                # runs its cases in a simulation
                  selfheal run --dry-run runbooks/hello.yaml   # shows what it would do now
                  selfheal run runbooks/hello.yaml
                """
            )
            return
        }
        let bootstrap = try Self.address(kafka, of: "--kafka")
        try self.listener.checkLogin(to: bootstrap.host)
        let workers = try self.connect.map { try Self.address($0, of: "--connect") }
        try self.refuseExisting([KafkaProject.sitePath, KafkaProject.clusterPath], or: "move these files away")
        let survey = try await self.survey(from: bootstrap)
        var project = try Self.project(survey, workers, hosts: nil)
        if let login = try self.ssh.access() {
            let surveyor = HostSurveyor(
                login: login,
                knownHosts: login.knownHosts ?? (self.prefix + KafkaProject.knownHostsPath).absolutePath,
                pinsNewKeys: self.ssh.pinNewKeys,
                timeout: self.timeout.length
            )
            project = try Self.project(survey, workers, hosts: await surveyor.survey(project.servers))
        }
        try self.write(project.files)
        Terminal.printMessage("found: \(project.summary)")
        Terminal.printMessage("canary: \(project.canary.state)")
        Terminal.printMessage("help: \(project.canary.advice)")
        Self.list(project.gaps, under: "could not be read:")
        Self.list(
            project.tasks,
            under: "still to supply, in \(self.prefix)\(KafkaProject.sitePath), which has guesses:"
        )
        Terminal.printMessage("next: \(self.place)supply these values and run 'selfheal doctor'")
    }

    private static func project(
        _ survey: ClusterSurvey,
        _ workers: [HostAndPort],
        hosts: HostSurvey?
    ) throws -> KafkaProject {
        do throws(ImportFailure) {
            return try KafkaProject(survey, connectWorkers: workers, user: UnixUser.current, hosts: hosts)
        } catch {
            Terminal.printMessage("nothing was written, because \(error.message)")
            throw ExitCode.negativeResult
        }
    }

    // MARK: The cluster

    private static func address(_ text: String, of option: String) throws -> HostAndPort {
        guard let address = HostAndPort(text), Characters.isHost(address.host) else {
            throw ValidationError("\(option) takes one address as HOST:PORT")
        }
        return address
    }

    private func survey(from bootstrap: HostAndPort) async throws -> ClusterSurvey {
        let access = try self.listener.access()
        let (prober, client) = (try SocketProber(), try SSHClient())
        let runner = LiveProbeRunner(prober: prober, client: client, observationTimeout: self.timeout.length)
        var survey: ClusterSurvey?
        do throws(BootstrapReply.Failure) {
            survey = try await runner.survey(from: bootstrap, access: access, wantsCanary: !self.noCanary)
        } catch {
            Terminal.printMessage(
                "nothing was written, because the cluster cannot be read: \(error.description.printable)"
            )
            Terminal.printMessage("help: check the address; 'selfheal init --help' lists the options for TLS and SASL")
        }
        await client.shutDown()
        await prober.shutdown()
        guard let survey else {
            throw ExitCode.negativeResult
        }
        return survey
    }

    private static func list(_ items: [String], under heading: String) {
        if !items.isEmpty {
            Terminal.printMessage(([heading] + items.map { "  - \($0)" }).joined(separator: "\n"))
        }
    }

    // MARK: Files

    private func refuseExisting(_ paths: [String], or remedy: String) throws {
        let existing = paths.map { self.prefix + $0 }.filter(NewFile.exists)
        guard existing.isEmpty else {
            Terminal.printMessage("nothing was written, because these files exist: \(existing.joined(separator: ", "))")
            Terminal.printMessage("help: name another directory, or \(remedy)")
            throw ExitCode.negativeResult
        }
    }

    private func write(_ files: [(path: String, text: String)]) throws {
        for file in files {
            let path = self.prefix + file.path
            do throws(TextFile.Problem) {
                try NewFile.createDirectory(TextFile.directory(of: path))
                try NewFile.create(path, file.text)
            } catch {
                Terminal.printMessage("\(path) was not written: \(error.reason)")
                throw ExitCode.negativeResult
            }
            Terminal.output(path)
        }
    }
}
