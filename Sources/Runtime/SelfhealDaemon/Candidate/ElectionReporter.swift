// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Leadership
import Logging
import Monitoring
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Logs what a follower learns, and pages operators when no instance may be healing.
///
/// A follower cannot write to the outbox, so its pages are sent directly.
struct ElectionReporter {
    private let own: String
    private let configuration: @Sendable () -> SelfhealConfiguration
    private let logger: Logger
    private var leader: String?
    private var failingSince: ContinuousClock.Instant?
    /// The deliveries of the open pages.
    private var outagePage: Task<Void, Never>?
    private var takeoverPage: Task<Void, Never>?

    init(of own: String, _ configuration: @escaping @Sendable () -> SelfhealConfiguration, logger: Logger) {
        (self.own, self.configuration, self.logger) = (own, configuration, logger)
    }

    mutating func report(_ round: Election.Round) {
        switch round {
        case .following(let view): self.follow(view)
        case .failed(let problem): self.fail(problem)
        case .awaitingConfirmation where self.takeoverPage == nil:
            let text =
                "No instance in the primary site is the leader, so nothing is healed. If that site is lost, run "
                + "'selfheal cluster take-over \(self.own)'."
            self.log(.error, "takeover_proposed", text)
            self.takeoverPage = self.send(text, about: "takeover", on: self.configuration().takeoverChannels)
        case .awaitingConfirmation: break
        }
    }

    private mutating func follow(_ view: InstanceView) {
        if self.failingSince.take() != nil {
            let text = "Instance \(self.own) can take part in the election again."
            self.log(.warning, "store_recovered", text)
            if let page = self.outagePage.take() {
                _ = self.send(text, about: "store", on: self.configuration().watch.channels, resolving: page)
            }
        }
        guard view.leader?.id != self.leader else {
            return
        }
        self.leader = view.leader?.id
        self.log(.info, "leader_changed", self.leader.map { "the leader is \($0)" } ?? "there is no leader")
        if let leader = self.leader, let page = self.takeoverPage.take() {
            let channels = self.configuration().takeoverChannels
            _ = self.send("Instance \(leader) is the leader.", about: "takeover", on: channels, resolving: page)
        }
    }

    /// Pages once the outage has lasted for the lease time, so that a quick database failover wakes no operator.
    private mutating func fail(_ problem: String) {
        let configuration = self.configuration()
        guard let since = self.failingSince else {
            self.failingSince = .now
            return self.log(.error, "store_unreachable", "\(problem); \(self.own) keeps retrying")
        }
        if self.outagePage == nil, ContinuousClock.now - since >= configuration.highAvailability.lease.duration {
            let text =
                "Instance \(self.own) cannot become the leader: \(problem). Unless another instance can, nothing is "
                + "monitored or healed until this is fixed."
            self.outagePage = self.send(text, about: "store", on: configuration.watch.channels)
        }
    }

    private func send(
        _ text: String,
        about problem: String,
        on channels: [String],
        resolving page: Task<Void, Never>? = nil
    ) -> Task<Void, Never> {
        let severity: Severity = page == nil ? .critical : .info
        let notice = MonitorNotice(severity: severity, runbook: nil, message: text, incident: "\(problem)-\(self.own)")
        return Task { [configuration = self.configuration(), logger = self.logger] in
            await page?.value
            for failure in await configuration.sendDirectly(notice, on: channels, isResolution: page != nil) {
                logger.log(.error, event: "notice_failed", failure, fields: [])
            }
        }
    }

    private func log(_ level: Logger.Level, _ event: String, _ message: String) {
        self.logger.log(level, event: event, message, fields: [JSONMember("instance", .string(self.own))])
    }
}
