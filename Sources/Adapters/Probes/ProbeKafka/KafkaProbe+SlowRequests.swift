// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes

/// A request that a degraded broker holds, also after the client has closed the connection.
struct SlowRequest: Sendable {
    /// The requests that may be held: all others are answered from the broker's memory.
    static let apis: [KafkaAPI] = [
        .describeConfigs, .listPartitionReassignments, .describeQuorum, .listOffsets, .describeProducers,
        .describeLogDirs,
    ]

    /// A broker gives up a forwarded request after 60 seconds, and a disk read ends or the broker fails.
    private static let expiry: Int64 = 65_000
    /// If its sender has exited, a request is repeated once: when the quorum is back, or after this long.
    private static let retry: Int64 = 600_000
    private static let limit = 2
    /// A broker needs a moment to reconnect to a quorum that is back.
    private static let reconnection: Int64 = 5_000

    let api: KafkaAPI
    /// A request that waits for ZooKeeper does not expire.
    var waitsForZooKeeper = false
    /// The broker's metadata, which changes only while the cluster has a quorum; 0 if it was not read.
    var viewDigest: UInt64 = 0
    /// Whether the quorum that the request depends on was just seen working.
    var isQuorumUp = false

    /// The number of earlier requests that may still be held if this one is sent, or `nil` if it must not be sent.
    func held(after earlier: RequestLedger.Entry?, now: Int64) -> Int? {
        guard let earlier, earlier.state == self.viewDigest else {
            return 0
        }
        // If the clock was set back, the entry counts as old.
        let age = (now &- earlier.sentAt).magnitude
        if !self.waitsForZooKeeper, age >= Self.expiry {
            return 0
        }
        let isDue = age >= (self.isQuorumUp ? Self.reconnection : Self.retry)
        return isDue && earlier.count < Self.limit ? earlier.count : nil
    }
}

/// Sends slow requests one at a time per broker, across tasks and processes.
extension KafkaProbe {
    /// The time for which an answer is awaited after the probe has ended; brokers close idle connections after ten minutes.
    private static let holdLimit = Duration.seconds(540)
    /// A request in flight for this many milliseconds is not waited for.
    private static let overdue: Int64 = 2_000
    private static let claimInterval = Duration.milliseconds(5)

    /// Runs `exchange` on a connection of its own, unless the broker still holds an earlier request of this kind.
    ///
    /// At the deadline the caller gets a timeout, but the connection stays open: the late answer shows that the broker is free again.
    func send<Reply: Sendable>(
        _ request: SlowRequest,
        to endpoint: KafkaEndpoint,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber,
        _ exchange: @escaping @Sendable (inout KafkaConnection) async throws(KafkaProblem) -> Reply
    ) async -> Result<Reply, KafkaProblem> {
        let timeout = KafkaProblem(
            reason: .connection(.timedOut(phase: .reply)),
            peer: endpoint.text,
            action: request.api.name
        )
        let (results, sink) = AsyncStream.makeStream(of: Result<Reply, KafkaProblem>.self)
        Task {
            do throws(KafkaProblem) {
                sink.yield(.success(try await self.hold(request, at: endpoint, by: deadline, using: prober, exchange)))
            } catch {
                sink.yield(.failure(error))
            }
        }
        let timer = Task {
            try? await Task.sleep(until: deadline)
            sink.finish()
        }
        defer { timer.cancel() }
        var iterator = results.makeAsyncIterator()
        return await iterator.next() ?? .failure(timeout)
    }

    /// A broker that refuses connections has stopped, and holds nothing any more.
    func clearSlowRequests() {
        for api in SlowRequest.apis {
            self.ledger.discard(Self.key(api, self.endpoint))
        }
    }

    private static func key(_ api: KafkaAPI, _ endpoint: KafkaEndpoint) -> String {
        "\(api.name)-\(endpoint.port)-\(endpoint.address)"
    }

    private func hold<Reply>(
        _ request: SlowRequest,
        at endpoint: KafkaEndpoint,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber,
        _ exchange: (inout KafkaConnection) async throws(KafkaProblem) -> Reply
    ) async throws(KafkaProblem) -> Reply {
        var connection = try await self.open(endpoint, by: deadline, using: prober)
        try await connection.waitForQuota(request.api.name)
        let withheld = connection.problem(.withheld, request.api.name)
        guard let (claim, earlier) = await self.claim(Self.key(request.api, endpoint), by: deadline) else {
            throw withheld
        }
        guard let held = request.held(after: earlier, now: self.now) else {
            self.ledger.release(claim, leaving: earlier)
            throw withheld
        }
        let entry = RequestLedger.Entry(count: held + 1, sentAt: self.now, state: request.viewDigest)
        self.ledger.record(entry, for: claim)
        connection.deadline = max(deadline, .now + Self.holdLimit)
        do throws(KafkaProblem) {
            let reply = try await exchange(&connection)
            self.ledger.release(claim, leaving: nil)
            return reply
        } catch {
            let mayBeHeld =
                switch error.reason {
                case .connection: true
                case .connectionClosed: ContinuousClock.now >= deadline
                default: false
                }
            self.ledger.release(claim, leaving: mayBeHeld ? entry : nil)
            throw error
        }
    }

    /// Waits for another probe's request, which a healthy broker answers within milliseconds.
    private func claim(
        _ key: String,
        by deadline: ContinuousClock.Instant
    ) async -> (RequestLedger.Claim, RequestLedger.Entry?)? {
        while ContinuousClock.now < deadline {
            let (claim, unanswered) = self.ledger.claim(key)
            if let claim {
                return (claim, unanswered)
            }
            if let unanswered, self.now &- unanswered.sentAt > Self.overdue {
                return nil
            }
            try? await Task.sleep(for: Self.claimInterval)
        }
        return nil
    }
}
