// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import HostCommands
import ProjectFiles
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
        let client = try SSHClient()
        var scanner = HostKeyScanner(nodes, client: client, timeout: self.timeout.length.duration)
        while let findings = await scanner.nextRound() {
            isComplete = self.handle(findings) && isComplete
        }
        await client.shutDown()
        guard isComplete else {
            throw ExitCode.negativeResult
        }
    }

    /// Prints the findings, pins the new keys, and returns whether all are pinned now.
    private func handle(_ findings: [HostKeyScanner.Finding]) -> Bool {
        var isComplete = true
        var lines: [String: [String]] = [:]
        for finding in findings {
            switch finding.result {
            case .failure(let error):
                Terminal.output("failed   \(finding.label)")
                Terminal.printMessage(error.message)
                isComplete = false
            case .success(let scanned):
                let shown = "\(finding.label)  \(scanned.key.type) \(scanned.key.fingerprint)"
                switch (scanned.state, finding.knownHosts) {
                case (.pinned, _): Terminal.output("pinned   \(shown)")
                case (.new, let path?):
                    Terminal.output("new      \(shown)")
                    if case let line = "\(finding.entry) \(scanned.key)", lines[path]?.contains(line) != true {
                        lines[path, default: []].append(line)
                    }
                case (.new, nil):
                    Terminal.output("new      \(shown)")
                    Terminal.printMessage(
                        "help: set 'ssh.known_hosts' and scan again, or add 'host_key: \(scanned.key)'"
                    )
                    isComplete = false
                case (.refused(let reason), let path):
                    Terminal.output("CHANGED  \(shown)")
                    Terminal.printMessage(reason)
                    let command = path.map { " (ssh-keygen -R '\(finding.entry)' -f '\($0)')" } ?? ""
                    Terminal.printMessage(
                        "help: if the change is expected, remove the old key\(command) and scan again"
                    )
                    isComplete = false
                }
            }
        }
        for (path, lines) in lines.sorted(by: { $0.key < $1.key }) {
            isComplete = self.pin(lines, in: path) && isComplete
        }
        return isComplete
    }

    private func pin(_ lines: [String], in path: String) -> Bool {
        let keys = lines.count.counted("new key")
        guard self.yes || Self.confirm("Pin \(keys) in \(path)? [y/N] ") else {
            Terminal.printMessage("\(keys) not pinned; to pin, answer 'y' at a terminal or pass --yes")
            return false
        }
        do throws(TextFile.Problem) {
            try NewFile.append(lines: lines, to: path)
        } catch {
            Terminal.printMessage("\(path) was not written: \(error.reason)")
            return false
        }
        Terminal.printMessage("pinned \(keys) in \(path)")
        return true
    }

    private static func confirm(_ question: String) -> Bool {
        guard Terminal.isInteractive else {
            return false
        }
        Terminal.printMessage("Compare each fingerprint with 'ssh-keygen -lf' of the key in its host's /etc/ssh.")
        Terminal.prompt(question)
        defer { Terminal.endPrompt() }
        return ["y", "yes"].contains(readLine()?.lowercased().filter { !$0.isWhitespace } ?? "")
    }
}
