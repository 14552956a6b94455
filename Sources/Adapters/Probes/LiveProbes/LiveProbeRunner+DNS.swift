// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import Probes
import RunPlan
import RunVocabulary

/// DNS probes.
///
/// They query name servers directly, without `/etc/hosts` or search domains.
extension LiveProbeRunner {
    func askDNS(_ asked: ProbeCall<String>, _ timeout: Milliseconds) async -> [String: Fact] {
        let question: DNSQuery
        do throws(DNSQuery.Malformed) {
            let type = DNSAddressType(rawValue: asked[required: "type"]) ?? .four
            question = try DNSQuery(name: asked.name, type: type, id: .random(in: 0...UInt16.max))
        } catch {
            return .failed(.unconfigured, error.message)
        }
        let servers: [HostAndPort]
        if let server = asked["server"] {
            guard let known = HostAndPort(server) ?? HostAndPort("\(server):53") ?? HostAndPort(host: server, port: 53)
            else {
                return .failed(.unconfigured, "'\(server)' is not a valid name server address")
            }
            servers = [known]
        } else {
            servers = ResolverFile.servers(in: ResolverFile.read(self.resolverFile))
        }
        guard !servers.isEmpty else {
            return .failed(.unconfigured, "'\(self.resolverFile)' lists no name server; give the probe a 'server'")
        }
        return await self.ask(question, named: asked, of: servers, timeout)
    }

    /// Queries the servers in turn and uses the first definite answer.
    ///
    /// Each gets an equal share of the remaining time.
    private func ask(
        _ question: DNSQuery,
        named asked: ProbeCall<String>,
        of servers: [HostAndPort],
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        let start = ContinuousClock.now
        var problems: [String] = []
        var hasAnswered = false
        var areAllClosed = true
        var failures: [ProbeFailureKind] = []
        for (index, server) in servers.enumerated() {
            let share = (start + timeout.duration - .now) / (servers.count - index)
            guard share > .zero else { break }
            do throws(SocketFailure) {
                let reply = try await self.prober.resolve(question, at: server.host, port: server.port, timeout: share)
                areAllClosed = false
                switch reply {
                case .success(let answer) where answer.gap != nil:
                    hasAnswered = true
                    let reason = answer.gap == .alias ? "returned only a CNAME" : "refers to other servers"
                    problems.append(
                        "\(server.host) \(reason) for '\(asked.name)'; use a recursive resolver as 'server'"
                    )
                case .success(let answer) where answer.code == 0 || answer.code == 3:
                    return [
                        "answered": .bool(true), "addresses": .strings(answer.addresses),
                        "latency": .span(Milliseconds(ContinuousClock.now - start)),
                        "problem": .string(Self.problem(answer, asked)),
                    ]
                case .success(let answer):
                    hasAnswered = true
                    problems.append("\(server.host) returned an error: \(Self.word(for: answer.code))")
                case .failure(let malformed): problems.append("\(server.host): \(malformed.message)")
                }
            } catch {
                areAllClosed = areAllClosed && error.outcome == .refused
                problems.append("\(server.host): \(error.outcome)")
                failures.append(ProbeFailureKind(error.outcome))
            }
        }
        var facts: [String: Fact] = ["problem": .string(problems.joined(separator: "; "))]
        if hasAnswered || areAllClosed && problems.count == servers.count { facts["answered"] = .bool(hasAnswered) }
        // A query over UDP has no connection that the server could have accepted.
        facts.setFailure(failures.contains(.overloaded) ? .overloaded : nil)
        return facts
    }

    private static func problem(_ answer: DNSQuery.Answer, _ asked: ProbeCall<String>) -> String {
        if answer.code == 3 { return "the name '\(asked.name)' does not exist" }
        return answer.addresses.isEmpty ? "'\(asked.name)' has no address of type \(asked[required: "type"])" : ""
    }

    private static func word(for code: UInt8) -> String {
        switch code {
        case 1: "invalid query (FORMERR)"
        case 2: "server failure (SERVFAIL)"
        case 4: "not implemented (NOTIMP)"
        case 5: "query refused (REFUSED)"
        default: "code \(code)"
        }
    }
}

extension ProbeCall<String> {
    fileprivate var name: String { self[required: "name"] }
}

/// Reads the `nameserver` entries of `/etc/resolv.conf`.
enum ResolverFile {
    /// The same limit as the system's resolver.
    private static let serverLimit = 3
    private static let byteLimit = 65_536

    static func servers(in text: String) -> [HostAndPort] {
        var servers: [HostAndPort] = []
        for line in text.split(whereSeparator: \.isNewline) {
            let words = line.split { $0 == " " || $0 == "\t" }
            guard words.count >= 2, words[0] == "nameserver", let server = HostAndPort(host: String(words[1]), port: 53)
            else { continue }
            servers.append(server)
        }
        return Array(servers.prefix(self.serverLimit))
    }

    /// Returns an empty text if the file cannot be read.
    static func read(_ path: String) -> String {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)
        guard descriptor >= 0 else { return "" }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: Self.byteLimit)
        let count = bytes.withUnsafeMutableBytes { Glibc.read(descriptor, $0.baseAddress, $0.count) }
        return String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
    }
}
