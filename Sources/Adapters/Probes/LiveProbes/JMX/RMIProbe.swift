// Selfheal
// SPDX-License-Identifier: Apache-2.0

import JMXWire
import Probes
import RunPlan
import RunVocabulary

/// Reads one attribute from a JVM's own JMX agent.
struct RMIProbe {
    let call: ProbeCall<String>
    let dialer: RMIDialer
    let login: (user: String, password: Secret<String>)?
    /// Whether a JVM without TLS is refused.
    let requiresTLS: Bool
    let deadline: ContinuousClock.Instant

    /// Returns the result, and whether the port proved to speak RMI or TLS.
    func facts(from port: UInt16) async -> (facts: [String: Fact], isRecognized: Bool) {
        let start = ContinuousClock.now
        var isRecognized = false
        do throws(RMIFailure) {
            let registry: RMIChannel
            do throws(RMIFailure) {
                registry = try await self.dialer.open(port, usingTLS: false, by: self.deadline)
            } catch {
                // The lookup holds no secret. Some TLS servers close the connection without an alert.
                let wasClosed = error == .socket(.endedEarly) || error == .socket(.reset)
                guard error == .needsTLS || (wasClosed && self.requiresTLS) else { throw error }
                isRecognized = error == .needsTLS
                registry = try await self.dialer.open(port, usingTLS: true, by: self.deadline)
            }
            isRecognized = true
            var facts = Self.facts(of: try await self.read(through: registry))
            facts["answered"] = .bool(true)
            facts["latency"] = .span(Milliseconds(ContinuousClock.now - start))
            return (facts, true)
        } catch {
            var facts: [String: Fact] = ["problem": .string("\(error)")]
            switch error {
            case .socket(.refused) where !isRecognized: facts["answered"] = .bool(false)
            case .rejected, .wire, .notRMI: facts["answered"] = .bool(true)
            case .socket(let outcome): facts.setFailure(ProbeFailureKind(outcome))
            case .encryption, .needsTLS: facts.setFailure(.refused)
            }
            return (facts, isRecognized)
        }
    }

    private func read(through registry: RMIChannel) async throws(RMIFailure) -> AttributeValue {
        let found = try await registry.call(RemoteCall.lookup, by: self.deadline)
        guard let server = found.reference else {
            let reason = found.exception.map { MetricText.cut(" (\($0))") } ?? ""
            throw .rejected("the RMI registry has no JMX server\(reason); use the port of 'jmxremote.port'")
        }
        // The registry keeps the server alive, so its stub needs no protection.
        await registry.acknowledge(found, by: self.deadline)
        guard server.usesTLS || registry.usesTLS || !self.requiresTLS else {
            throw .rejected("the JVM does not use TLS, which 'jmx.tls' requires; enable it, or set 'tls: optional'")
        }
        let channel = try await self.channel(to: server, reusing: registry)
        let login = self.login.map { (user: $0.user, password: $0.password.reveal()) }
        let opened = try await channel.call(RemoteCall.newClient(of: server, login: login), by: self.deadline)
        guard let connection = opened.reference else { throw .rejected(self.loginProblem(opened.exception)) }
        let reply = try await self.attribute(over: connection, of: opened, channel)
        if let exception = reply.exception { throw .rejected(MetricText.cut("\(exception)")) }
        return reply.attribute(at: self.call["path"])
    }

    private func channel(to object: RemoteReference, reusing open: RMIChannel?) async throws(RMIFailure) -> RMIChannel {
        if let open, open.port == object.port, open.usesTLS == object.usesTLS { return open }
        do throws(RMIFailure) {
            return try await self.dialer.open(object.port, usingTLS: object.usesTLS, by: self.deadline)
        } catch {
            guard case .socket(let outcome) = error else { throw error }
            throw .rejected(
                "the JVM serves JMX on a second port, \(object.port): \(outcome); open that port, or set "
                    + "'com.sun.management.jmxremote.rmi.port' to the JMX port"
            )
        }
    }

    /// Reads the attribute, and closes the JVM's side of the connection whatever the result.
    private func attribute(
        over connection: RemoteReference,
        of opened: RemoteReply,
        _ first: RMIChannel
    ) async throws(RMIFailure) -> RemoteReply {
        let request = RemoteCall.getAttribute(
            self.call[required: "attribute"],
            of: self.call[required: "mbean"],
            over: connection
        )
        let channel = try await self.channel(to: connection, reusing: first)
        // An MBean that blocks must leave time for closing.
        let reserve = min(.seconds(1), (self.deadline - .now) / 5)
        do throws(RMIFailure) {
            let reply = try await channel.call(request, by: self.deadline - reserve)
            await self.close(connection, of: opened, reusing: channel)
            return reply
        } catch {
            await self.close(connection, of: opened, reusing: nil)
            throw error
        }
    }

    private func close(_ connection: RemoteReference, of opened: RemoteReply, reusing open: RMIChannel?) async {
        do throws(RMIFailure) {
            let channel = try await self.channel(to: connection, reusing: open)
            _ = try await channel.call(RemoteCall.close(connection), isVoid: true, by: self.deadline)
            await channel.acknowledge(opened, by: self.deadline)
        } catch {
            // The JVM drops a socket after a call whose arguments it could not read.
            if open != nil { await self.close(connection, of: opened, reusing: nil) }
        }
    }

    private func loginProblem(_ exception: RemoteException?) -> String {
        guard let exception else { return "the JMX server returned no connection" }
        guard exception.className.hasSuffix("SecurityException") || exception.className.hasSuffix("LoginException")
        else {
            return MetricText.cut("the JMX server refused the connection: \(exception)")
        }
        let fix = self.login == nil ? "set 'jmx: { user, password }'" : "check the 'user' and 'password'"
        return "authentication failed (\(MetricText.cut(exception.message ?? exception.className))); \(fix)"
    }

    private static func facts(of value: AttributeValue) -> [String: Fact] {
        let problem: String
        switch value {
        case .integer(let number): return self.facts("\(number)", Double(number))
        case .double(let number) where number.isFinite: return self.facts(JSON.double(number).text, number)
        case .double(let number):
            return self.facts(number.isNaN ? "NaN" : number > 0 ? "Infinity" : "-Infinity", number)
        case .bool(let bool): return self.facts("\(bool)", nil)
        case .text(let text): return self.facts(text, nil)
        case .null: problem = "the attribute has no value (null)"
        case .composite(let keys):
            problem = "the value is composite; select a field with 'path': \(keys.joined(separator: ", "))"
        case .list(let count): problem = "the value is a list of \(count); select an element with 'path'"
        case .unsupported(let name): problem = "the value is a \(name), which is not read over RMI"
        case .missing(let part, let keys):
            problem = "the value has no part '\(part)'\(keys.isEmpty ? "" : "; it has ")\(keys.joined(separator: ", "))"
        }
        return ["problem": .string(MetricText.cut(problem))]
    }

    private static func facts(_ text: String, _ number: Double?) -> [String: Fact] {
        var facts: [String: Fact] = ["problem": .string(""), "text": .string(text)]
        facts["value"] = number.map { .double($0) }
        return facts
    }
}
