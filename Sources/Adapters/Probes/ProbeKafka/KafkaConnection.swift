// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// The reason that a request to a broker failed.
package struct KafkaProblem: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Reason: Hashable, Sendable {
        /// The connection failed; see ``SocketReply/Outcome``.
        case connection(SocketReply.Outcome)
        /// The broker took the request and closed the connection.
        case connectionClosed
        /// The port speaks another protocol, which the text names.
        case notKafka(String)
        /// The response is unexpected or too long.
        case malformed(String)
        /// The broker answered with an error.
        case refused(KafkaErrorCode)
        /// The two sides have no version of the request in common.
        case noCommonVersion
        /// The broker or cluster id is not the expected one.
        case unexpected(String)
        /// TLS failed, or the certificate is for another host.
        case encryption(String)
        /// Authentication failed, or the password cannot safely be sent to this broker.
        case login(String)
        /// The result exceeds the limit for one probe.
        case tooLarge(String)
        /// The user may not describe all resources of this kind, and Kafka hides the others.
        case forbidden(String)
        /// The request was not sent, because the broker has not answered an earlier one.
        case withheld
        /// The request was not sent, because it would block until ZooKeeper has a quorum.
        case needsZooKeeper
        /// A delay that the broker has announced leaves too little time, which is no fault of the broker.
        case throttled
    }

    package var reason: Reason
    package var peer: String
    /// The operation that failed.
    package var action: String

    package init(reason: Reason, peer: String, action: String) {
        self.reason = reason
        self.peer = peer
        self.action = action
    }

    package var description: String {
        let what =
            switch self.reason {
            case .connection(let outcome): "\(outcome)"
            case .connectionClosed:
                "the broker closed the connection without a response; check that the TLS and SASL settings "
                    + "under 'kafka:' match the listener"
            case .notKafka(let protocolName): "the port speaks \(protocolName), not plain Kafka"
            case .malformed(let reason): "invalid Kafka response: \(reason)"
            case .refused(let code): "\(code)"
            case .noCommonVersion: "the broker supports no version of this request that Selfheal supports"
            case .unexpected(let text), .login(let text), .encryption(let text): text
            case .tooLarge(let text): text
            case .forbidden(let resources):
                "the user may not describe all \(resources), so the counts are unknown; grant it DESCRIBE on all \(resources)"
            case .withheld: "not sent, because the broker has not answered an earlier request of this kind"
            case .needsZooKeeper: "not sent, because ZooKeeper has no quorum and the request would block the broker"
            case .throttled:
                "a Kafka quota delays Selfheal's requests beyond the timeout; raise the quota of its user or of the "
                    + "client id '\(KafkaConnection.client)'"
            }
        return "\(self.peer): \(self.action): \(what)"
    }
}

/// One connection to a broker, with negotiated API versions.
///
/// The type is noncopyable, which enforces one request at a time. All requests share one deadline. After an unreadable
/// response, further requests fail. A request waits for the throttle time of the previous response.
struct KafkaConnection: ~Copyable {
    fileprivate static let client = "selfheal"

    /// `nil` if `stream` is used.
    private var socket: SocketConnection?
    private let stream: (any ByteStream)?
    private var lastCorrelation: Int32 = 0
    /// The end of the delay that the last response has announced.
    private var throttledUntil: ContinuousClock.Instant?
    /// The total time spent in such delays.
    private var throttledTime = Duration.zero
    private(set) var versions = ApiVersionsRequest.Reply(error: .none, versions: [:])
    var deadline: ContinuousClock.Instant
    let peer: String

    /// Connects, negotiates versions, and authenticates if required.
    static func open(
        _ endpoint: KafkaEndpoint,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber,
        with access: KafkaAccess
    ) async throws(KafkaProblem) -> KafkaConnection {
        var connection = try await self.greet(endpoint, by: deadline, using: prober, with: access)
        if let login = access.login { try await connection.logIn(login) }
        return connection
    }

    private static func greet(
        _ endpoint: KafkaEndpoint,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber,
        with access: KafkaAccess
    ) async throws(KafkaProblem) -> KafkaConnection {
        do throws(KafkaProblem) {
            return try await self.greet(endpoint, startingAt: 3, by: deadline, using: prober, with: access)
        } catch {
            // Some brokers disconnect on an unknown version instead of listing theirs. All brokers support version 0.
            guard error.reason == .connectionClosed else { throw error }
            return try await self.greet(endpoint, startingAt: 0, by: deadline, using: prober, with: access)
        }
    }

    private static func greet(
        _ endpoint: KafkaEndpoint,
        startingAt version: Int16,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber,
        with access: KafkaAccess
    ) async throws(KafkaProblem) -> KafkaConnection {
        var connection: KafkaConnection
        let timeout = ContinuousClock.now.duration(to: deadline)
        if let dial = access.dial {
            connection = KafkaConnection(try await dial(endpoint, timeout), endpoint.text, deadline)
        } else {
            do throws(SocketFailure) {
                let socket = try await prober.connect(to: endpoint.address, port: endpoint.port, timeout: timeout)
                connection = KafkaConnection(socket, deadline)
            } catch {
                throw KafkaProblem(reason: .connection(error.outcome), peer: error.peer, action: "connect")
            }
        }
        try await connection.negotiate(startingAt: version)
        return connection
    }

    private init(_ socket: consuming SocketConnection, _ deadline: ContinuousClock.Instant) {
        self.peer = socket.peer
        self.socket = consume socket
        self.stream = nil
        self.deadline = deadline
    }

    private init(_ stream: any ByteStream, _ peer: String, _ deadline: ContinuousClock.Instant) {
        self.peer = peer
        self.socket = nil
        self.stream = stream
        self.deadline = deadline
    }

    private mutating func negotiate(startingAt version: Int16) async throws(KafkaProblem) {
        let request = ApiVersionsRequest()
        self.versions = try await self.exchange(request, version: version)
        if self.versions.error == .unsupportedVersion, version > 0 {
            self.versions = try await self.exchange(request, version: self.versions.version(of: .apiVersions) ?? 0)
        }
        guard self.versions.error == .none else {
            throw self.problem(.refused(self.versions.error), KafkaAPI.apiVersions.name)
        }
        guard !self.versions.versions.isEmpty else {
            throw self.problem(.malformed("it supports no requests"), KafkaAPI.apiVersions.name)
        }
    }

    // MARK: Requests

    func offers(_ api: KafkaAPI) -> Bool {
        self.version(of: api) != nil
    }

    func version(of api: KafkaAPI) -> Int16? {
        self.versions.version(of: api)
    }

    /// Whether the cluster runs in KRaft mode.
    var hasControllerQuorum: Bool { self.offers(.describeQuorum) }

    mutating func ask<Request: KafkaRequest>(_ request: Request) async throws(KafkaProblem) -> Request.Reply {
        guard let version = self.versions.version(of: Request.api) else {
            throw self.problem(.noCommonVersion, Request.api.name)
        }
        // Each repetition follows a delay, so the deadline ends the loop.
        while true {
            let reply = try await self.exchange(request, version: version)
            if !request.mustRepeat(after: reply) { return reply }
        }
    }

    /// Waits until the broker takes requests again, and fails at once if that is after the deadline.
    mutating func waitForQuota(_ action: String) async throws(KafkaProblem) {
        guard let end = self.throttledUntil else { return }
        guard end < self.deadline else { throw self.problem(.throttled, action) }
        self.throttledTime += max(ContinuousClock.now.duration(to: end), .zero)
        guard (try? await Task.sleep(until: end)) != nil else { throw self.problem(.connection(.cancelled), action) }
        self.throttledUntil = nil
    }

    func problem(_ reason: KafkaProblem.Reason, _ action: String) -> KafkaProblem {
        KafkaProblem(reason: reason, peer: self.peer, action: action)
    }

    private mutating func exchange<Request: KafkaRequest>(
        _ request: Request,
        version: Int16
    ) async throws(KafkaProblem) -> Request.Reply {
        let action = Request.api.name
        try await self.waitForQuota(action)
        self.lastCorrelation &+= 1
        let frame = request.frame(version: version, correlation: self.lastCorrelation, client: Self.client)
        let head = try await self.receive(after: frame, 4, action)
        let length = head.reduce(0) { $0 << 8 | Int($1) }
        guard length >= 4, length <= Request.replyLimit else {
            if let other = Self.otherProtocol(head) { throw self.problem(.notKafka(other), action) }
            throw self.problem(
                .malformed(
                    "the length \(Int32(truncatingIfNeeded: length)) is outside the limit of \(Request.replyLimit)"
                ),
                action
            )
        }
        let answer = try await self.receive(after: [], length, action)
        do throws(KafkaWireError) {
            let response = try request.response(in: answer, version: version, correlation: self.lastCorrelation)
            self.throttledUntil = response.throttleTime > .zero ? .now + response.throttleTime : nil
            return response.reply
        } catch {
            throw self.problem(.malformed("\(error.message) (version \(version))"), action)
        }
    }

    private mutating func receive(
        after request: [UInt8],
        _ count: Int,
        _ action: String
    ) async throws(KafkaProblem) -> [UInt8] {
        let timeout = ContinuousClock.now.duration(to: self.deadline)
        do throws(SocketFailure) {
            if let stream = self.stream {
                return try await stream.exchange(request, receiving: count, timeout: timeout)
            }
            return try await self.socket?.exchange(request, receiving: count, timeout: timeout) ?? []
        } catch {
            switch error.outcome {
            case .endedEarly, .reset: throw self.problem(.connectionClosed, action)
            // The delays have taken more time than the broker had left for its answer.
            case .timedOut where self.throttledTime > max(timeout, .zero): throw self.problem(.throttled, action)
            default: throw self.problem(.connection(error.outcome), action)
            }
        }
    }

    /// Recognizes another protocol from the first bytes of a response.
    private static func otherProtocol(_ head: [UInt8]) -> String? {
        switch (head[0], head[1]) {
        case (0x15, 3), (0x16, 3): "TLS"
        case (UInt8(ascii: "H"), UInt8(ascii: "T")): "HTTP"
        case (UInt8(ascii: "S"), UInt8(ascii: "S")): "SSH"
        default: nil
        }
    }
}
