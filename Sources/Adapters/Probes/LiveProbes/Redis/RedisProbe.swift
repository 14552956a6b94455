// Selfheal
// SPDX-License-Identifier: Apache-2.0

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
    static func probe(_ server: ProbedServer) async -> [String: Fact] {
        let (user, password) = (server.call["user"], server.secrets["password"]?.reveal())
        var commands = [["INFO"], ["PUBSUB", "NUMSUB", self.sentinelChannel], ["QUIT"]]
        let authenticates = user != nil || password != nil
        if authenticates {
            commands.insert(["AUTH"] + (user.map { [$0] } ?? []) + [password ?? ""], at: 0)
        }
        let reply = await server.prober.exchange(
            SocketExchange(
                address: server.host,
                port: server.port,
                send: commands.flatMap(RedisProtocol.command),
                readLimit: self.replyLimit,
                timeout: server.timeout.duration
            )
        )
        guard reply.outcome != .refused else {
            return ["answered": .bool(false), "problem": .string("connection refused")]
        }
        guard var facts = self.facts(in: reply.bytes[...], afterAuthentication: authenticates) else {
            let outcome = reply.outcome == .completed ? .endedEarly : reply.outcome
            return .failed(ProbeFailureKind(outcome), "\(outcome)")
        }
        facts["answered"] = .bool(true)
        facts["latency"] = .span(Milliseconds(reply.totalDuration))
        return facts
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
