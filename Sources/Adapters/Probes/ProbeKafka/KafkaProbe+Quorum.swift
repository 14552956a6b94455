// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// The controllers of a KRaft cluster, as the configuration lists them.
package struct KafkaControllers: Sendable {
    /// The listeners of the controllers.
    package var endpoints: [KafkaEndpoint]
    /// The node id of each listener, if it is configured.
    package var ids: [KafkaEndpoint: Int32] = [:]
    package var access: KafkaAccess

    package init(endpoints: [KafkaEndpoint] = [], access: KafkaAccess = KafkaAccess()) {
        self.endpoints = endpoints
        self.access = access
    }
}

/// Whether the controllers have a leader.
enum QuorumState: Sendable {
    case led(DescribeQuorumRequest.Reply)
    case leaderless
    case unknown(KafkaProblem)

    static let leaderlessText = "the controllers have no leader"

    init(_ reply: DescribeQuorumRequest.Reply) {
        self = reply.leader >= 0 ? .led(reply) : .leaderless
    }
}

/// One controller's answers on its own listener.
private struct ControllerView: Sendable {
    /// Kafka reports the cluster and the leader on this listener from version 3.7 on.
    var clusterID: String?
    /// The leader that this controller names, or -1.
    ///
    /// From Kafka 4.0 a controller keeps naming a leader that it has lost, so this never proves a quorum.
    var leader: Int32?
    /// Only the leader describes the quorum.
    var quorum: DescribeQuorumRequest.Reply?

    init(over connection: inout KafkaConnection) async throws(KafkaProblem) {
        if connection.offers(.describeCluster) {
            let cluster = try await connection.ask(DescribeClusterRequest())
            if cluster.error == .none {
                self.clusterID = cluster.clusterID
                self.leader = cluster.controller
            }
        }
        let reply = try await connection.ask(DescribeQuorumRequest())
        guard reply.error == .none || reply.error == .notLeaderOrFollower else {
            throw connection.problem(.refused(reply.error), KafkaAPI.describeQuorum.name)
        }
        self.quorum = reply.error == .none && reply.leader >= 0 ? reply : nil
    }
}

/// The KRaft quorum.
///
/// Controllers answer at once in every state. A broker forwards the question to the leader and holds it for a minute if there is none,
/// so brokers are asked only if the controllers cannot be.
extension KafkaProbe {
    /// The maximum number of controllers to query.
    ///
    /// A quorum has three or five.
    private static let controllerLimit = 16

    /// Asks a controller on its own listener.
    func askController(
        over connection: inout KafkaConnection,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber,
        into report: inout KafkaReport
    ) async throws(KafkaProblem) {
        let view = try await ControllerView(over: &connection)
        report.clusterID = view.clusterID
        try self.checkCluster(view.clusterID, of: connection)
        report.id = self.brokerID
        if let quorum = view.quorum {
            report.takeVoter(self.brokerID ?? quorum.leader, of: quorum)
            return
        }
        report.controller = false
        let state = await self.askControllers(
            of: view.clusterID,
            by: ContinuousClock.now + ContinuousClock.now.duration(to: deadline) / 2,
            using: prober
        )
        switch (state, view.leader) {
        case (.led(let quorum), _) where self.brokerID != nil: report.takeVoter(self.brokerID, of: quorum)
        case (.led(let quorum), let leader):
            report.take(quorum)
            report.serving = leader.map { $0 == quorum.leader }
            if leader == nil { report.problems.append(KafkaReport.missingID) }
        case (.leaderless, _), (_, -1):
            report.serving = false
            let isKnown = if case .leaderless = state { true } else { false }
            report.problems.append(isKnown ? QuorumState.leaderlessText : "this controller has no leader")
        case (.unknown(let problem), let leader?):
            report.problems.append("it names \(leader) as its leader, but no leader has confirmed that: \(problem)")
        case (nil, let leader?):
            report.problems.append(
                "it names \(leader) as its leader, but no configured controller leads; list all of them, each with its 'id'"
            )
        case (.unknown(let problem), nil): report.note(problem)
        case (nil, nil):
            report.problems.append("this controller is not the leader; add the other controllers to the configuration")
        }
    }

    /// Finds the quorum of a broker's cluster.
    func findQuorum(
        of clusterID: String?,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) async -> QuorumState {
        let third = ContinuousClock.now.duration(to: deadline) / 3
        switch await self.askControllers(of: clusterID, by: .now + third, using: prober) {
        case .led(let quorum): return .led(quorum)
        case .leaderless: return .leaderless
        case .unknown, nil: break
        }
        return await self.askBrokerForQuorum(by: deadline - third, using: prober)
    }

    /// Asks this broker about a controller whose own listener cannot be asked.
    package func vote(ofController id: Int32, using prober: SocketProber) async -> KafkaReport {
        var report = KafkaReport()
        switch await self.askBrokerForQuorum(by: .now + self.timeout, using: prober) {
        case .led(let quorum):
            report.id = id
            report.takeVoter(id, of: quorum)
            if report.serving == true, quorum.mayHaveJustStopped(id) {
                report.serving = nil
                report.problems.append("controller \(id) has missed its latest fetches from the leader")
            }
        case .leaderless:
            report.serving = false
            report.problems.append(QuorumState.leaderlessText)
        case .unknown(let problem): report.note(problem)
        }
        return report
    }

    private func askBrokerForQuorum(
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) async -> QuorumState {
        let request = SlowRequest(api: .describeQuorum)
        let result = await self.send(request, to: self.endpoint, by: deadline, using: prober) {
            connection throws(KafkaProblem) in
            let reply = try await connection.ask(DescribeQuorumRequest())
            guard reply.error == .none else {
                throw connection.problem(.refused(reply.error), KafkaAPI.describeQuorum.name)
            }
            return reply
        }
        switch result {
        case .success(let reply): return QuorumState(reply)
        case .failure(let problem): return .unknown(problem)
        }
    }

    /// Asks all controllers at once and returns when the leader has answered; `nil` if the configuration lists none of this cluster.
    private func askControllers(
        of clusterID: String?,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) async -> QuorumState? {
        await withTaskGroup(of: (id: Int32?, result: Result<ControllerView, KafkaProblem>).self) { group in
            for endpoint in self.controllers.endpoints.prefix(Self.controllerLimit) {
                group.addTask {
                    (
                        self.controllers.ids[endpoint],
                        await self.view(ofController: endpoint, by: deadline, using: prober)
                    )
                }
            }
            var (voters, down, leaderless) = (0, 0, 0)
            var named: [Int32] = []
            var notLeading: [Int32?] = []
            var failure: KafkaProblem?
            for await (id, result) in group {
                switch result {
                case .success(let view):
                    // One configuration may list the controllers of several clusters.
                    if let clusterID, let other = view.clusterID, other != clusterID { continue }
                    if let quorum = view.quorum {
                        group.cancelAll()
                        return .led(quorum)
                    }
                    leaderless += view.leader == -1 ? 1 : 0
                    if let leader = view.leader, leader >= 0 { named.append(leader) }
                    notLeading.append(id)
                case .failure(let problem) where problem.reason == .connection(.refused):
                    down += 1
                    notLeading.append(id)
                case .failure(let problem): failure = problem
                }
                voters += 1
            }
            let orphans = named.count { notLeading.contains($0) }
            guard let failure else {
                // Any other follower may have a leader that the configuration does not list.
                return voters > 0 && orphans == named.count ? .leaderless : nil
            }
            return (down + leaderless + orphans) * 2 >= voters ? .leaderless : .unknown(failure)
        }
    }

    private func view(
        ofController endpoint: KafkaEndpoint,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) async -> Result<ControllerView, KafkaProblem> {
        do throws(KafkaProblem) {
            let access = self.controllers.access
            var connection = try await KafkaConnection.open(endpoint, by: deadline, using: prober, with: access)
            guard !connection.offers(.metadata) else {
                let text =
                    "this is a broker's listener; give the port of the controller's listener in the configuration"
                throw connection.problem(.unexpected(text), KafkaAPI.describeQuorum.name)
            }
            return .success(try await ControllerView(over: &connection))
        } catch {
            return .failure(error)
        }
    }
}

extension DescribeQuorumRequest.Reply {
    /// A voter that has not followed for this long is not in sync: twice Kafka's own `controller.quorum.fetch.timeout.ms`.
    private static let fetchTimeout: Int64 = 4_000
    /// Three times the longest interval between a follower's fetches.
    private static let missedFetches: Int64 = 1_500
    /// Kafka's `broker.session.timeout.ms`, after which the controllers fence a broker.
    private static let sessionTimeout: Int64 = 9_000

    /// The leader's clock, so that no two clocks are compared; `nil` if this version of Kafka reports no times.
    private var leaderTime: Int64? {
        self.voters.map(\.lastCaughtUp).max().flatMap { $0 >= 0 ? $0 : nil }
    }

    /// The voters that follow the leader's log, the leader included.
    var syncedVoters: [Int32]? {
        self.leaderTime == nil ? nil : self.voters.filter(self.isInSync).map(\.id)
    }

    /// Whether a member follows the leader's log; without times, whether it has all committed records.
    func isInSync(_ member: DescribeQuorumRequest.Voter) -> Bool {
        guard let time = self.leaderTime else {
            return member.logEndOffset >= self.highWatermark
        }
        return member.id == self.leader || member.lastCaughtUp >= time - Self.fetchTimeout
    }

    /// Whether a voter is late, although it may still count as in sync.
    func mayHaveJustStopped(_ id: Int32) -> Bool {
        guard let time = self.leaderTime, id != self.leader else {
            return false
        }
        return self.voters.contains { $0.id == id && $0.lastCaughtUp < time - Self.missedFetches }
    }

    /// The nodes that have fetched from the leader within a broker's session; `nil` if Kafka reports no times.
    var nodesInContact: Set<Int32>? {
        guard let time = self.leaderTime else {
            return nil
        }
        let nodes = (self.voters + self.observers).filter {
            max($0.lastFetch, $0.lastCaughtUp) >= time - Self.sessionTimeout
        }
        return Set(nodes.map(\.id))
    }

    /// Whether a broker has stopped fetching metadata from the leader.
    ///
    /// A new leader lists no observers at first.
    func hasLostContact(with broker: Int32) -> Bool {
        guard let time = self.leaderTime, broker != self.leader else {
            return false
        }
        // A node whose disk was replaced is listed once for each directory.
        guard let last = (self.voters + self.observers).filter({ $0.id == broker }).map(\.lastCaughtUp).max() else {
            return !self.observers.isEmpty
        }
        return last < time - Self.sessionTimeout
    }
}

extension KafkaReport {
    static let missingID = "the node's id is unknown; give its 'id' in the configuration"

    mutating func take(_ quorum: DescribeQuorumRequest.Reply) {
        self.quorumLeader = quorum.leader
        self.quorumSize = quorum.voters.count
        self.syncedVoters = quorum.syncedVoters?.count
    }

    /// A controller serves if it is part of a majority that follows one leader.
    mutating func takeVoter(_ id: Int32?, of quorum: DescribeQuorumRequest.Reply) {
        self.take(quorum)
        guard let id else {
            self.problems.append(Self.missingID)
            return
        }
        self.controller = quorum.leader == id
        guard quorum.voters.contains(where: { $0.id == id }) else {
            let voters = quorum.voters.map { "\($0.id)" }.prefix(20).joined(separator: ", ")
            self.problems.append("node \(id) is not a voter; the voters are \(voters)")
            return
        }
        let synced = quorum.syncedVoters ?? quorum.voters.map(\.id)
        self.serving = synced.contains(id) && synced.count * 2 > quorum.voters.count
        if let directory = QuorumMembership(of: id, in: quorum).staleDirectory {
            self.problems.append(
                "controller \(id) has no vote, because the quorum knows it by its former directory \(directory); "
                    + "use remove-controller and add-controller of kafka-metadata-quorum"
            )
        } else if !synced.contains(id) {
            self.problems.append("controller \(id) has not caught up with the leader, \(quorum.leader)")
        } else if self.serving == false {
            self.problems.append("only \(synced.count) of \(quorum.voters.count) controllers are in sync")
        }
    }
}
