// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import HostCommands
import RunPlan
import RunVocabulary
import SSHClient
import SelfhealConfiguration

struct ScanKeys: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scan-keys",
        abstract: "Show the fingerprints of the nodes' host keys, and pin new keys after confirmation.",
        discussion: """
            New keys are added to the file that 'ssh.known_hosts' names. A key that differs from the pinned one is \
            reported and never replaced. Jump hosts are scanned first.

            Exit status: 0 if every key is pinned at the end, 1 if not, 2 for wrong usage.
            """
    )

    @Argument(help: "Nodes of the configuration, or role:NAME for all with that role. Defaults to all nodes.")
    var targets: [String] = []

    @OptionGroup var configuration: ConfigurationOption

    @Flag(help: "Pin new keys without asking. Use it only on a network that you trust.")
    var yes = false

    @Option(parsing: .unconditional, help: "The time limit for connecting to each host.")
    var timeout = TimeoutArgument(argument: "10s")

    func validate() throws {
        try self.timeout.validate(atMost: .minutes(10))
    }

    func run() async throws {
        let inventory = try self.configuration.loadForReading().spanningInventory
        let named = Set(try ProbeCommand.nodes(self.targets, in: inventory))
        let nodes = inventory.nodes.filter { self.targets.isEmpty || named.contains($0.name) }
        let unreachable = nodes.filter { $0.ssh == nil }.map(\.name.text)
        var isComplete = !nodes.isEmpty && unreachable.isEmpty
        if nodes.isEmpty {
            Terminal.printMessage("the configuration has no nodes; add them with 'selfheal inventory import'")
        } else if !unreachable.isEmpty {
            Terminal.printMessage(
                "not scanned, because they have no SSH settings: \(unreachable.joined(separator: ", "))"
            )
            Terminal.printMessage("help: add 'ssh: { user: …, identity_file: …, known_hosts: known_hosts }'")
        }
        let pinning = HostKeyPinning(isConfirmed: self.yes, flag: "--yes") { Terminal.output($0) }
        let client = try SSHClient()
        var scanner = HostKeyScanner(nodes, client: client, timeout: self.timeout.length.duration)
        while let findings = await scanner.nextRound() {
            isComplete = pinning.handle(findings) && isComplete
        }
        await client.shutDown()
        guard isComplete else {
            throw ExitCode.negativeResult
        }
    }
}
