// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import HostCommands
import InventoryImport
import LiveProbes
import Probes
import RunActions
import RunPlan
import RunVocabulary
import SSHClient

/// Logs in to the servers of a cluster for `init --kafka`, and reads how they run.
struct HostSurveyor {
    /// The bytes of output that are read from each host.
    private static let outputLimit = 64 << 10

    let login: SSHAccess
    let knownHosts: String
    let pinsNewKeys: Bool
    let timeout: Milliseconds

    /// Prints the reason and fails if a host's key is not pinned, or if the login works on no host.
    func survey(_ servers: [Node]) async throws -> HostSurvey {
        let nodes = servers.map { server in
            var node = server
            node.ssh = self.login
            node.ssh?.address = server.host
            node.ssh?.knownHosts = self.knownHosts
            return node
        }
        try DescriptorLimit.raise(forNodes: nodes.count)
        let (prober, client) = (try SocketProber(), try SSHClient())
        var survey: HostSurvey?
        if await self.pinKeys(of: nodes, client) {
            survey = await self.read(nodes, LiveProbeRunner(prober: prober, client: client))
        }
        await client.shutDown()
        await prober.shutdown()
        guard let survey else {
            throw ExitCode.negativeResult
        }
        return survey
    }

    private func pinKeys(of nodes: [Node], _ client: SSHClient) async -> Bool {
        var scanner = HostKeyScanner(nodes, client: client, timeout: self.timeout.duration)
        let findings = await scanner.nextRound() ?? []
        let pinning = HostKeyPinning(isConfirmed: self.pinsNewKeys, flag: "--pin-new-keys") {
            Terminal.printMessage($0)
        }
        // A host that is down gets guesses.
        let scanned = findings.filter { (try? $0.result.get()) != nil }
        _ = pinning.handle(findings.filter { (try? $0.result.get()) == nil })
        guard !scanned.isEmpty, pinning.handle(scanned) else {
            let reason = scanned.isEmpty ? "no host key could be read" : "a host key is not pinned"
            Terminal.printMessage("the project was not written, because \(reason)")
            return false
        }
        return true
    }

    private func read(_ nodes: [Node], _ runner: LiveProbeRunner) async -> HostSurvey? {
        var survey = HostSurvey(login: self.login)
        let outputs = await self.outputs(of: nodes, as: .none, runner)
        if case .failure(let first)? = outputs.first?.output, outputs.allSatisfy({ (try? $0.output.get()) == nil }) {
            Terminal.printMessage(
                "the project was not written, because no host could be read: \(first.reason.printable)"
            )
            Terminal.printMessage("help: check --ssh-user and --ssh-key, or leave them out to get guesses")
            return nil
        }
        var incomplete: [Node] = []
        for (node, output) in outputs {
            let process = output.flatMap { ServerProcess.find(node, among: nodes, in: $0) }
            survey.processes[node.name] = process
            if case .success = output, (try? process.get())?.needsRoot ?? true, self.login.user != "root" {
                incomplete.append(node)
            }
        }
        for case (let node, .success(let text)) in await self.outputs(
            of: incomplete,
            as: .user(Become(user: "root")),
            runner
        ) {
            survey.processes[node.name] = ServerProcess.find(node, among: nodes, in: text)
        }
        return survey
    }

    private func outputs(
        of nodes: [Node],
        as user: BecomeChoice,
        _ runner: LiveProbeRunner
    ) async -> [(node: Node, output: Result<String, ServerProcess.Unknown>)] {
        let inventory = Inventory(clusterName: "", clusterID: "", nodes: nodes, services: [])
        var outputs: [(node: Node, output: Result<String, ServerProcess.Unknown>)] = []
        for (command, group) in Dictionary(grouping: nodes, by: ServerProcess.command) {
            var request = ProbeRequest(question: .ssh(command), targets: group.map(\.name), timeout: self.timeout)
            (request.become, request.outputLimit) = (user, Self.outputLimit)
            for (node, report) in zip(group, await runner.probe(request, in: inventory)) {
                let facts = report.facts
                if facts["exit_status"] == .int(0), facts[OutputLimit.cutFact] == nil, let text = facts["stdout"]?.text
                {
                    outputs.append((node, .success(text)))
                } else {
                    let problem = facts["exit_status"] == nil ? facts["problem"]?.text : nil
                    outputs.append((node, .failure(.init(problem ?? "the list of its processes is incomplete"))))
                }
            }
        }
        return outputs.sorted { $0.node.name < $1.node.name }
    }
}
