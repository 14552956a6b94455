// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ExternalSources
import Leadership
import Logging
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Logs what a follower learns, and pages operators when no instance may be healing.
struct ElectionReporter {
    /// The time between two reads of the secrets in Vault and Consul while the store fails.
    private static let refreshPause = Duration.seconds(10)
    private static let nameAttempts = 3

    private let own: String
    private let configuration: @Sendable () -> SelfhealConfiguration
    private let pages: DirectPages
    private let logger: Logger
    private var leader: String?
    private var failingSince: ContinuousClock.Instant?
    private var upgradeAdvice: String?
    /// The last time at which no older daemon kept the store without a leader.
    private var unblockedAt = ContinuousClock.now
    private var nextRefresh = ContinuousClock.now

    init(
        of own: String,
        _ configuration: @escaping @Sendable () -> SelfhealConfiguration,
        pages: DirectPages,
        logger: Logger
    ) {
        (self.own, self.configuration, self.pages, self.logger) = (own, configuration, pages, logger)
    }

    mutating func report(_ round: Election.Round) {
        switch round {
        case .following(let view):
            self.unblockedAt = .now
            self.follow(view)
        case .awaitingUpgrade(let view, let advice): self.awaitUpgrade(view, advice)
        case .failed(let problem): self.fail(problem)
        case .awaitingConfirmation:
            let text =
                "No instance in the primary site is the leader, so nothing is healed. If that site is lost, run "
                + "'selfheal cluster take-over \(self.own)'."
            if self.pages.open(.takeover, text) {
                self.log(.error, "takeover_proposed", text)
            }
        }
    }

    /// Pages if there is no leader for longer than a stopped daemon seems to be alive.
    private mutating func awaitUpgrade(_ view: InstanceView, _ advice: String) {
        if advice != self.upgradeAdvice {
            self.upgradeAdvice = advice
            self.log(.warning, "migration_waiting", "\(self.own) cannot become the leader yet: \(advice)")
        }
        self.unblockedAt = view.leader == nil ? self.unblockedAt : .now
        guard ContinuousClock.now - self.unblockedAt >= self.configuration().highAvailability.lease.duration * 2 else {
            return self.follow(view)
        }
        let text =
            "There is no leader, so nothing is monitored or healed. Instance \(self.own) cannot take over: \(advice)."
        self.pages.open(.store, text)
    }

    private mutating func follow(_ view: InstanceView) {
        let text = "Instance \(self.own) can take part in the election again."
        if self.failingSince.take() != nil {
            self.log(.warning, "store_recovered", text)
        }
        self.pages.resolve(.store, text)
        guard view.leader?.id != self.leader else {
            return
        }
        self.leader = view.leader?.id
        self.log(.info, "leader_changed", self.leader.map { "the leader is \($0)" } ?? "there is no leader")
        guard let leader = self.leader else {
            return
        }
        _ = Task { [configuration = self.configuration()] in
            // A first leader has yet to give the store its name.
            for _ in 0..<Self.nameAttempts {
                guard await !Deployment.read(from: StoreState(configuration: configuration)) else { return }
                try await Task.sleep(for: Self.refreshPause, clock: .continuous)
            }
        }
        // A new leader resolves the others itself, once it has written to the store.
        for kind in leader == self.own ? [DirectPages.Kind.takeover] : [.takeover, .stall, .exit] {
            self.pages.resolve(kind, "Instance \(leader) is the leader.")
        }
    }

    /// Pages once the outage has lasted for the lease time, so that a quick database failover wakes no operator.
    private mutating func fail(_ problem: String) {
        // The password may have been rotated. Files with secrets are watched anyway.
        if .now >= self.nextRefresh {
            self.nextRefresh = .now + Self.refreshPause
            ExternalSources.refresh()
        }
        guard let since = self.failingSince else {
            self.failingSince = .now
            return self.log(.error, "store_unreachable", "\(problem); \(self.own) keeps retrying")
        }
        if ContinuousClock.now - since >= self.configuration().highAvailability.lease.duration {
            let text =
                "Instance \(self.own) cannot become the leader: \(problem). Unless another instance can, nothing is "
                + "monitored or healed until this is fixed."
            self.pages.open(.store, text)
        }
    }

    private func log(_ level: Logger.Level, _ event: String, _ message: String) {
        self.logger.log(level, event: event, message, fields: [JSONMember("instance", .string(self.own))])
    }
}
