// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import ControlSocket
package import HTTPService
import RunVocabulary
package import SelfhealConfiguration
import SocketAPI
import Synchronization

/// Passes a follower's requests to the leader, with their callers' identities.
///
/// A request is sent once. Only the caller knows whether it is safe to repeat.
package struct Forwarder: Sendable {
    /// The time for which the leader may be silent.
    private static let silence = Duration.seconds(60)
    private static let retrySeconds = 2
    /// The headers that describe one connection.
    private static let connectionHeaders: Set<String> = [
        "connection", "expect", "keep-alive", "proxy-authorization", "proxy-connection", "te", "trailer",
        "transfer-encoding", "upgrade",
    ]

    private let client: PeerClient
    private let report: @Sendable (_ problem: String?) -> Void

    /// Creates a forwarder; `report` is called for each request, with the reason if it failed.
    package init(
        configuration: @escaping @Sendable () -> SelfhealConfiguration,
        view: @escaping @Sendable () -> InstanceView,
        report: @escaping @Sendable (_ problem: String?) -> Void
    ) {
        self.client = PeerClient(configuration: configuration, view: view)
        self.report = report
    }

    /// Returns the answer that makes a caller try again.
    package static func unavailable(_ reason: String) -> HTTPAnswer {
        HTTPAnswer(503, reason + "\n", headers: [HTTPHeader("Retry-After", "\(self.retrySeconds)")])
    }

    /// Returns the leader, or throws the reason that there is none to forward to.
    package func leader() throws(ControlFailure) -> Instance {
        let view = self.client.view()
        guard let leader = view.leader, leader.id != view.own else {
            let reason = view.storeProblem.map { "the store is unreachable (\($0))" } ?? "an election is pending"
            throw ControlFailure(
                .unavailable,
                "the instance '\(view.own)' knows no leader, because \(reason); the request was not carried out, "
                    + "so try again, and see 'selfheal cluster status'"
            )
        }
        return leader
    }

    /// Returns the leader's answer to an HTTP request.
    package func forward(_ request: HTTPRequest) async throws(ControlFailure) -> HTTPAnswer {
        var request = request
        request.headers.removeAll { Self.connectionHeaders.contains($0.name) }
        let caller = PeerClaim.Caller(
            address: request.client.address,
            isEncrypted: request.client.isEncrypted,
            certificateNames: request.client.certificateNames
        )
        return try await self.ask { (leader) async throws(HTTPCall.Failure) -> HTTPAnswer in
            let reply = try await self.client.send(request, to: leader, caller: caller, silence: Self.silence)
            var answer = HTTPAnswer(reply.status, "")
            for header in reply.headers where !Self.connectionHeaders.contains(header.name) {
                switch header.name {
                case "content-type": answer.contentType = header.value
                case "content-length" where request.method != "HEAD": break
                default: answer.headers.append(header)
                }
            }
            if reply.headers.contains(where: { $0.name == "transfer-encoding" }) {
                // The client of an event stream reconnects when it ends, for whatever reason.
                answer.stream = AsyncStream<String> { () async -> String? in
                    (try? await reply.call.lines()).map { String(decoding: $0, as: UTF8.self) }
                }
            } else {
                answer.body = try await reply.call.body()
            }
            return answer
        }
    }

    /// Returns the leader's reply to a request on the control socket.
    package func forward(_ body: [UInt8], of user: PeerClaim.User) async -> ControlReply {
        let kind = SocketRequestKind(of: body)
        do throws(ControlFailure) {
            return try await self.ask { (leader) async throws(HTTPCall.Failure) -> ControlReply in
                let request = HTTPRequest(method: "POST", path: "/peer/control", body: body)
                let reply = try await self.client.send(request, to: leader, user: user, silence: Self.silence)
                try await reply.requireSuccess()
                let frames = Frames(reply)
                guard kind != .single else {
                    return .single(try await frames.next() ?? [])
                }
                return .stream(
                    AsyncStream<[UInt8]> { () async -> [UInt8]? in
                        do throws(HTTPCall.Failure) {
                            return try await frames.next()
                        } catch {
                            let rest = kind == .run ? "; a run that has started continues, see 'selfheal runs'" : ""
                            return kind.unavailable("lost the leader '\(leader.id)': \(error.message)\(rest)")
                        }
                    }
                )
            }
        } catch {
            return .single(kind.unavailable(error.text))
        }
    }

    private func ask<Value>(
        _ body: (Instance) async throws(HTTPCall.Failure) -> Value
    ) async throws(ControlFailure) -> Value {
        var problem: String?
        defer { self.report(problem) }
        do throws(ControlFailure) {
            let leader = try self.leader()
            do throws(HTTPCall.Failure) {
                return try await body(leader)
            } catch {
                let place = leader.url.map { " at \($0)" } ?? ""
                let advice =
                    error.mayHaveArrived
                    ? "it may have carried out the request, so check before you repeat it"
                    : "the request was not carried out, so try again"
                let text = "cannot forward to the leader '\(leader.id)'\(place): \(error.message); \(advice)"
                throw ControlFailure(.unavailable, text)
            }
        } catch {
            problem = error.text
            throw error
        }
    }
}

/// The frames of a control reply, which travel as JSON strings.
private final class Frames: Sendable {
    private let answer: PeerAnswer
    private let state = Mutex<(ready: ArraySlice<JSON>, hasFailed: Bool)>(([], false))

    init(_ answer: PeerAnswer) {
        self.answer = answer
    }

    /// Returns `nil` at the end, and after a failure has been thrown.
    func next() async throws(HTTPCall.Failure) -> [UInt8]? {
        while !self.state.withLock({ $0.hasFailed }) {
            if let frame = self.state.withLock({ $0.ready.popFirst() }) {
                return Array((frame.stringValue ?? "").utf8)
            }
            do {
                guard let items = try await self.answer.items() else {
                    break
                }
                self.state.withLock { $0.ready = items[...] }
            } catch {
                self.state.withLock { $0.hasFailed = true }
                throw error
            }
        }
        return nil
    }
}

extension ItemWriter {
    /// Writes the frames of a control reply.
    package func write(_ reply: ControlReply) async {
        switch reply {
        case .single(let frame): await self.write(.string(String(decoding: frame, as: UTF8.self)))
        case .stream(let frames):
            for await frame in frames {
                await self.write(.string(String(decoding: frame, as: UTF8.self)))
            }
        }
    }
}
