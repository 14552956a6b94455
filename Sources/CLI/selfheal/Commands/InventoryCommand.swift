// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CurlTransfer
import InventoryImport
import LiveProbes
import Probes
import ProjectFiles
import RunPlan
import RunVocabulary
import SSHClient
import SelfhealConfiguration
import SelfhealEngine

struct InventoryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "inventory",
        abstract: "Import nodes, and pin their host keys.",
        subcommands: [ImportCommand.self, ScanKeys.self]
    )
}

extension InventoryFormat: ExpressibleByArgument {}

struct ImportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Convert an Ansible inventory, an ssh_config file or a Kafka cluster's brokers to a configuration.",
        discussion: """
            selfheal inventory import hosts.ini --output nodes.yaml
            selfheal inventory import staging.ini --cluster staging --output staging.yaml
            selfheal inventory import ~/.ssh/config
            selfheal inventory import --from kafka kafka1.example.com:9092

            Everything that is not converted is listed on standard error. Secrets are never copied.

            Exit status: 0 if nodes were imported, 1 if not, 2 for wrong usage or an unreadable file.
            """
    )

    private static let defaultIdentityFile = "~/.ssh/id_ed25519"
    private static let currentUser = UnixUser.current ?? "selfheal"

    @Argument(help: "The file, or Kafka bootstrap addresses separated by commas.")
    var source: String

    @Option(help: "The kind of source. The format of a file is detected by default.")
    var from: InventoryFormat?

    @Option(help: "The file to create, in place of standard output. An existing file is never replaced.")
    var output: String?

    @Option(help: "The name of the nodes' entry under 'clusters'. Without it, they join the default cluster.")
    var cluster: String?

    @Option(help: "The SSH user of hosts that have none. Defaults to the current user.")
    var user: String?

    @Option(help: "The private key of hosts that have none. (default: \(Self.defaultIdentityFile))")
    var identityFile: String?

    @Option(help: "kafka: a configuration whose 'kafka' section has the TLS and SASL settings.")
    var config: String?

    @Option(parsing: .unconditional, help: "kafka: the time limit for each address.")
    var timeout = TimeoutArgument(argument: "10s")

    func validate() throws {
        try self.timeout.validate(atMost: .minutes(10))
        guard self.user?.isAccount ?? true else {
            throw ValidationError("--user must be a user name, such as deploy")
        }
        guard self.config == nil || self.from == .kafka else {
            throw ValidationError("--config applies only to '--from kafka'; name the new file with --output")
        }
    }

    func run() async throws {
        let text: String
        let inventory: ImportedInventory
        let fallback = self.fallback
        do {
            inventory =
                try await self.from == .kafka ? self.brokers() : InventoryFile.convert(self.file(), as: self.from)
            if let loss = inventory.firstLoss {
                Terminal.printMessage(loss)
            }
            if !inventory.omissions.isEmpty {
                Terminal.printMessage("not converted:" + inventory.omissions.map { "\n  \($0)" }.joined())
            }
            text = try ConfigurationWriter.text(
                of: inventory,
                from: self.source,
                fallback: fallback,
                cluster: self.cluster
            )
        } catch let failure as ImportFailure {
            Terminal.printMessage(failure.description)
            throw ExitCode.negativeResult
        }
        try self.write(text)
        Terminal.printMessage("imported \(inventory.nodes.count.counted("node"))")
        if let path = inventory.settingsFile {
            Terminal.printMessage("note: the settings of \(path) were applied")
        }
        guard fallback != nil else {
            return
        }
        if self.user == nil, inventory.nodes.contains(where: { $0.login.user == nil }) {
            Terminal.printMessage("note: hosts without a user log in as \(Self.currentUser); --user changes this")
        }
        if self.identityFile == nil, inventory.nodes.contains(where: { $0.login.identityFile == nil }) {
            Terminal.printMessage(
                "note: hosts without a key use \(Self.defaultIdentityFile); --identity-file changes this"
            )
        }
        let isMain = self.output.map { ("/" + $0).hasSuffix("/" + ConfigurationOption.defaultPath) } ?? true
        if !isMain, self.cluster == nil {
            Terminal.printMessage("note: the nodes join the default cluster; --cluster gives them their own")
        }
        let include = isMain ? "" : "add 'include: [\(self.output ?? "")]' to selfheal.yaml, then "
        Terminal.printMessage("next: \(include)pin the host keys with 'selfheal inventory scan-keys'")
    }

    /// The default login.
    ///
    /// Brokers get none unless it is requested, because Kafka does not say whether they have SSH.
    private var fallback: ConfigurationWriter.Fallback? {
        guard self.from != .kafka || self.user != nil || self.identityFile != nil else {
            return nil
        }
        return ConfigurationWriter.Fallback(
            user: self.user ?? Self.currentUser,
            identityFile: self.identityFile ?? Self.defaultIdentityFile
        )
    }

    private func file() throws -> SourceText {
        switch TextFile.read(self.source) {
        case .success(let bytes): return SourceText(path: self.source, bytes: bytes)
        case .failure(let problem):
            Terminal.printMessage("'\(self.source)' cannot be read: \(problem.reason)")
            Terminal.printMessage("help: name one inventory file, or add '--from kafka' for a bootstrap address")
            throw ExitCode.askedWrongly
        }
    }

    private func write(_ text: String) throws {
        guard let path = self.output else {
            return Terminal.output(String(text.dropLast()))
        }
        do throws(TextFile.Problem) {
            try NewFile.create(path, text)
        } catch {
            Terminal.printMessage("\(path) was not written: \(error.reason)")
            throw ExitCode.negativeResult
        }
    }

    /// Returns the brokers that the first responding address lists.
    private func brokers() async throws -> ImportedInventory {
        let words = self.source.split(separator: ",").map { String($0) }
        let addresses = words.compactMap { HostAndPort($0) }.filter { Characters.isHost($0.host) }
        guard !addresses.isEmpty, addresses.count == words.count else {
            throw ValidationError("write the bootstrap addresses as HOST:PORT, separated by commas")
        }
        let access = try self.config.flatMap { path in
            try ConfigurationOption.parse(["--config=\(path)"]).loadForReading().inventory.kafka
        }
        let (prober, client, transfer) = (try SocketProber(), try SSHClient(), CurlTransfer())
        let runner = LiveProbeRunner(
            prober: prober,
            client: client,
            transfer: transfer,
            observationTimeout: self.timeout.length
        )
        var reply: BootstrapReply?
        for address in addresses where reply == nil {
            do throws(BootstrapReply.Failure) {
                reply = try await runner.brokers(listedBy: address.host, port: address.port, access: access)
            } catch {
                Terminal.printMessage(error.description)
            }
        }
        await transfer.shutdown()
        await client.shutDown()
        await prober.shutdown()
        guard let reply else {
            Terminal.printMessage("help: check the address; for TLS or SASL, pass a configuration with --config")
            throw ExitCode.negativeResult
        }
        return ImportedInventory(brokers: reply.brokers, clusterID: reply.clusterID, bootstrap: self.source)
    }
}
