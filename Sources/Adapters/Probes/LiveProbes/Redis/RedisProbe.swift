// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Probes
import RunPlan
import RunVocabulary

/// The adapter of the `redis` probe.
enum RedisProbe {
    /// The most bytes that are read from a server; the reply to `INFO` has about 5 KiB.
    static let replyLimit = 256 << 10
    /// The channel to which each Sentinel subscribes on the servers that it manages.
    private static let sentinelChannel = "__sentinel__:hello"

    /// Sends all commands at once, and reads until the server closes the connection.
    static func probe(_ server: ProbedServer, tls: TLSOptions?) async -> [String: Fact] {
        guard !server.call.exposesPassword(to: server.host) else {
            return .failed(.unconfigured, "the password would be sent unencrypted; \(ProbeDescriptor.redisTLSHelp)")
        }
        let (user, password) = (server.call["user"], server.secrets["password"]?.reveal())
        var commands = [["INFO"], ["PUBSUB", "NUMSUB", self.sentinelChannel], ["QUIT"]]
        let authenticates = user != nil || password != nil
        if authenticates {
            commands.insert(["AUTH"] + (user.map { [$0] } ?? []) + [password ?? ""], at: 0)
        }
        let start = ContinuousClock.now
        let reply = await self.exchange(commands.flatMap(RedisProtocol.command), with: server, tls: tls)
        guard reply.outcome != .refused else {
            return ["answered": .bool(false), "problem": .string("connection refused")]
        }
        guard var facts = self.facts(in: reply.bytes[...], afterAuthentication: authenticates) else {
            let outcome = reply.outcome == .completed ? .endedEarly : reply.outcome
            return .failed(ProbeFailureKind(outcome), "\(outcome)")
        }
        facts["answered"] = .bool(true)
        facts["latency"] = .span(Milliseconds(ContinuousClock.now - start))
        return facts
    }

    private static func exchange(
        _ request: [UInt8],
        with server: ProbedServer,
        tls: TLSOptions?
    ) async -> (bytes: [UInt8], outcome: SocketReply.Outcome) {
        let timeout = server.timeout.duration
        guard let tls else {
            let reply = await server.prober.exchange(
                SocketExchange(
                    address: server.host,
                    port: server.port,
                    send: request,
                    readLimit: self.replyLimit,
                    timeout: timeout
                )
            )
            return (reply.bytes, reply.outcome)
        }
        let deadline = ContinuousClock.now + timeout
        let stream: EncryptedStream
        do throws(TransferError) {
            stream = try await EncryptedStream(server.host, server.port, tls, timeout, server.prober)
        } catch {
            return ([], error.outcome(in: .connect))
        }
        var (bytes, unsent) = ([UInt8](), request)
        while bytes.count < self.replyLimit {
            do throws(SocketFailure) {
                let part = try await stream.exchange(
                    unsent,
                    receivingUpTo: self.replyLimit - bytes.count,
                    timeout: deadline - .now
                )
                guard !part.isEmpty else {
                    break
                }
                (bytes, unsent) = (bytes + part, [])
            } catch {
                return (bytes, error.outcome)
            }
        }
        return (bytes, .completed)
    }

    /// Interprets the server's replies; returns `nil` if they are incomplete.
    private static func facts(in bytes: ArraySlice<UInt8>, afterAuthentication: Bool) -> [String: Fact]? {
        var bytes = bytes
        var reply = RedisProtocol.takeReply(from: &bytes)
        if afterAuthentication, case .error(let message) = reply {
            // Errors can quote a part of the command, which masking would not recognize as the password.
            let reason = MetricText.cut(String(message.prefix { !"'`\"".contains($0) }))
            return ["problem": .string("authentication failed (\(reason)); check the probe's 'user' and 'password'")]
        }
        if afterAuthentication, case .text = reply {
            reply = RedisProtocol.takeReply(from: &bytes)
        }
        switch reply {
        case .text(let info):
            var facts = RedisInfo(info).facts
            facts["has_sentinel"] = RedisProtocol.subscribers(of: self.sentinelChannel, in: bytes).map { .bool($0 > 0) }
            return facts
        case .error(let message) where message.hasPrefix("NOAUTH"):
            return ["problem": .string("the server requires authentication; give the probe a 'password'")]
        case .error(let message): return ["problem": .string("the server refused INFO: \(MetricText.cut(message))")]
        case .malformed: return ["problem": .string("not Redis: the reply is not valid RESP")]
        case .incomplete: return nil
        }
    }
}
