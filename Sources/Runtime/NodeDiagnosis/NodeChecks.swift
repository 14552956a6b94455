// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import HostCommands
import LiveProbes
import MonitorProbes
import Probes
import RootCauses
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import SSHClient

/// Gathers one node's DNS, TCP, TLS and host facts.
struct NodeChecks: Sendable {
    /// The time limit for each of the two commands on a host.
    private static let hostTimeout = Milliseconds.seconds(10)

    let runner: LiveProbeRunner
    let prober: SocketProber
    let client: SSHClient
    let inventory: Inventory
    let timeout: Milliseconds
    let configPaths: [String]

    func observe(_ nodes: [NodeName]) async -> [NodeName: [String: Fact]] {
        Dictionary(zip(nodes, await self.runner.observe(nodes, in: self.inventory).map(\.facts))) { $1 }
    }

    func facts(of node: Node, monitorProblem: String) async -> [String: Fact] {
        // The problem of a node with several monitors names those that fail, whose port matters most.
        let monitors = node.allMonitors
        let ordered = monitors.filter { $0.isNamed(inMerged: monitorProblem) } + monitors
        let questions = ordered.compactMap { $0.question(about: node) }.filter { $0.asks(node) }
        let declared = ["main", "broker", "client"].compactMap { node.ports[$0].flatMap { UInt16(exactly: $0) } }
        let port = questions.compactMap { $0.port(of: node) ?? $0.url?.port }.first ?? declared.first
        async let host = self.hostFacts(of: node, port: port)
        var facts = await self.connectionFacts(of: node, port: port)
        let isOpen = facts["tcp.state"] == .string("open")
        facts.merge(await self.certificateFacts(of: node, among: isOpen ? questions : [])) { $1 }
        facts.merge(await host) { $1 }
        let hasNoReply = facts["tcp.state"] == .string("timeout") || facts["tcp.state"] == .string("unreachable")
        facts["node.silent"] = .bool(hasNoReply && facts["host.reachable"] == .bool(false))
        return facts
    }

    /// Connects to the port, which also resolves the name in the same way as the monitors.
    private func connectionFacts(of node: Node, port: UInt16?) async -> [String: Fact] {
        guard let port else {
            return [
                "tcp.port": .int(0), "tcp.state": .string("none"), "tcp.problem": .string(""),
                "dns.resolves": .unknown("the node has no port to examine"),
            ]
        }
        let outcome = await self.prober.exchange(
            SocketExchange(address: node.host, port: port, until: .connected, timeout: self.timeout.duration)
        ).outcome
        let state: String? =
            switch outcome {
            case .completed: "open"
            case .refused: "refused"
            case .nameNotFound, .lookupFailed, .timedOut(.lookup): "unresolved"
            case .timedOut: "timeout"
            case .unreachable: "unreachable"
            case .reset, .endedEarly, .tooLong, .cancelled, .notTried, .overloaded: nil
            }
        let unknown = Fact.unknown(outcome.description)
        return [
            "tcp.port": .int(Int64(port)), "tcp.state": state.map { .string($0) } ?? unknown,
            "tcp.problem": .string(state == "open" ? "" : outcome.description),
            "dns.resolves": state.map { .bool($0 != "unresolved") } ?? unknown,
        ]
    }

    /// Reads the certificate of the first monitor that uses TLS.
    private func certificateFacts(of node: Node, among questions: [ProbeRequest.Question]) async -> [String: Fact] {
        guard let (call, hasOwnCA) = questions.compactMap({ self.handshake(for: $0, of: node) }).first else {
            return ["tls.enabled": .bool(false)]
        }
        let result = await self.probe(.generic(call), node, within: self.timeout)
        let unknown = Fact.unknown("no certificate: \(result["problem"]?.text ?? "")")
        return [
            "tls.enabled": .bool(true), "tls.days_left": result["days_left"] ?? unknown,
            "tls.trusted": hasOwnCA
                ? .unknown("the monitor has its own 'ca_file' or server name") : result["trusted"] ?? unknown,
            "tls.problem": hasOwnCA ? .string("") : result["problem"] ?? .string(""),
        ]
    }

    /// Returns the `tls` probe for a monitor, and whether the monitor has TLS settings that this probe does not use.
    private func handshake(for question: ProbeRequest.Question, of node: Node) -> (ProbeCall<String>, Bool)? {
        let cluster = self.inventory.cluster(of: node)
        switch question {
        case .generic(let call) where call.descriptor == .tls: return (call, false)
        case .http(let text?, _, _):
            guard let url = question.url, url.isEncrypted else {
                return nil
            }
            let origin = cluster.endpoint(for: "https://\(WebURL.bracketed(url.host)):\(url.port)")
            let own = cluster.endpoint(for: text)
            let hasHostHeader = own?.headers.keys.contains { $0.lowercased() == "host" } ?? false
            let hasOwnCA = (own?.tls ?? TLSOptions()) != (origin?.tls ?? TLSOptions()) || hasHostHeader
            return (ProbeCall<String>(.tls, ["port": "\(url.port)"]), hasOwnCA)
        case .kafka, .tcp("broker"):
            guard let encryption = cluster.kafka?.encryption, let port = question.port(of: node) else {
                return nil
            }
            return (
                ProbeCall<String>(.tls, ["port": "\(port)"]),
                encryption.authorities != nil || encryption.serverName != nil
            )
        default: return nil
        }
    }

    private func hostFacts(of node: Node, port: UInt16?) async -> [String: Fact] {
        guard node.ssh != nil else {
            return HostEvidence.missing(hasSSH: false, because: "the node has no SSH access")
        }
        let command = HostEvidence.command(
            for: node,
            in: self.inventory.cluster(of: node),
            port: Int(port ?? 0),
            configPaths: self.configPaths
        )
        let result = await self.probe(.ssh(command), node, within: Self.hostTimeout)
        guard result["exit_status"] == .int(0), case .string(let output) = result["stdout"] else {
            let problem = result["exit_status"].map { "the script exited with status \($0.text)" }
            return HostEvidence.missing(hasSSH: true, because: problem ?? result["problem"]?.text ?? "")
        }
        var facts = HostEvidence(output: output).facts
        let visit = await HostInspector(client: self.client, limit: Self.hostTimeout).visit([node], family: nil)
        if case .answered(let answer) = visit.first?.visit, let ahead = answer.secondsAhead,
            let seconds = Int64(exactly: ahead.rounded(.towardZero))
        {
            facts["host.clock_offset_seconds"] = .int(seconds)
        }
        return facts
    }

    private func probe(
        _ question: ProbeRequest.Question,
        _ node: Node,
        within time: Milliseconds
    ) async -> [String: Fact] {
        let request = ProbeRequest(question: question, targets: [node.name], timeout: time)
        return await self.runner.probe(request, in: self.inventory).first?.facts ?? [:]
    }
}

extension ProbeRequest.Question {
    fileprivate var url: WebURL? {
        if case .http(let text?, _, _) = self { WebURL(text) } else { nil }
    }
}
