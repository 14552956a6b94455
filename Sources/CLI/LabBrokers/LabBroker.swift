// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import Synchronization

/// A stand-in for a Kafka broker.
///
/// It answers metadata requests, and keeps records in a ``RecordStore``. It fails in the ways that Kafka 3.9 fails without a
/// quorum, after a kill and on a full disk.
package final class LabBroker: Sendable {
    package typealias Setting = StandInSetting

    /// Kafka's default `num.io.threads`.
    package static let handlerCount = 8

    private struct State {
        var busyHandlers = 0
        var failedDirectories: [Int] = []
        var isStopped = false
    }

    private let setting: Setting
    private let membership: Int32
    private let listener: KafkaListener
    private let handlers = DispatchSemaphore(value: LabBroker.handlerCount)
    private let state = Mutex(State())
    private let onFailure: @Sendable (String) -> Void

    /// Waits for a quorum, registers, and opens the broker's port.
    ///
    /// It throws where a real broker would exit while starting. `onFailure` is called if the broker exits later.
    package init(
        _ setting: Setting,
        onFailure: @escaping @Sendable (String) -> Void = { _ in }
    ) throws(BrokerRegistry.Refusal) {
        guard let place = setting.places[setting.id] else {
            throw BrokerRegistry.Refusal(description: "broker \(setting.id) is not in the list of brokers")
        }
        let failed = try Self.prepare(setting)
        let listener = try KafkaListener(place)
        self.membership = try setting.hall.enter(setting.id)
        self.setting = setting
        self.listener = listener
        self.onFailure = onFailure
        self.state.withLock { $0.failedDirectories = failed }
        setting.hall.renewSession(of: setting.id, failedDirectories: failed)
        self.publish()
        listener.serve { self.respond(to: $0) }
        Thread.detachNewThread {
            while self.tick() {
                setting.timing.pause()
            }
        }
    }

    /// Waits until the broker may register, and returns its failed log directories.
    private static func prepare(_ setting: Setting) throws(BrokerRegistry.Refusal) -> [Int] {
        let hall = setting.hall
        func hasOldSession() -> Bool {
            !hall.alive.contains(setting.id) && hall.hasSession(setting.id, timeout: setting.timing.session)
        }
        // Only ZooKeeper refuses a registration; without it, a broker retries until its old session has expired.
        let waits = setting.isKRaft || setting.zooKeepers.isEmpty
        guard
            setting.timing.wait(
                atMost: setting.timing.start,
                until: { setting.hasQuorum && !(waits && hasOldSession()) }
            )
        else {
            throw BrokerRegistry.Refusal(
                description: "broker \(setting.id) exits: no quorum within \(setting.timing.start)"
            )
        }
        guard !hasOldSession() else {
            throw BrokerRegistry.Refusal(
                description: "broker \(setting.id) exits: NodeExists for /brokers/ids/\(setting.id)"
            )
        }
        let storage = LogDirectories(setting: setting)
        storage.format()
        storage.createPartitions()
        let failed = storage.failed(besides: [])
        guard failed.isEmpty || failed.count < setting.logDirectories.count else {
            throw BrokerRegistry.Refusal(description: "broker \(setting.id) exits: all log directories have failed")
        }
        return failed
    }

    /// The request handlers that are in use; a request holds one for longer only while it waits for ZooKeeper.
    package var busyHandlers: Int { self.state.withLock(\.busyHandlers) }

    /// Stops the broker as SIGTERM does; without a quorum, this blocks for a long time first.
    package func stop() {
        let hasQuorum = self.setting.timing.wait(atMost: self.setting.timing.slowStop) {
            self.isStopped || self.setting.hasQuorum
        }
        if self.halt(), hasQuorum {
            self.setting.hall.closeSession(of: self.setting.id)
            self.publish()
        }
    }

    /// Stops the broker as SIGKILL does, so that it stays registered until its session expires.
    package func kill() {
        _ = self.halt()
    }

    private var isStopped: Bool { self.state.withLock(\.isStopped) }

    /// Returns `false` if the broker had stopped already.
    private func halt() -> Bool {
        let wasRunning = self.state.withLock { state in
            defer { state.isStopped = true }
            return !state.isStopped
        }
        if wasRunning {
            self.listener.stop()
            close(self.membership)
        }
        return wasRunning
    }

    private func publish() {
        self.setting.hall.publishCurrentView(sessionTimeout: self.setting.timing.session)
    }

    /// Does the broker's background work once, and returns whether it still runs.
    private func tick() -> Bool {
        let hall = self.setting.hall
        let storage = LogDirectories(setting: self.setting)
        // A failed directory stays offline until the broker restarts.
        let failed = storage.failed(besides: self.state.withLock(\.failedDirectories))
        guard failed.isEmpty || failed.count < self.setting.logDirectories.count else {
            if self.halt() {
                self.onFailure("broker \(self.setting.id) exits: all log directories have failed")
            }
            return false
        }
        // Under the lock, so that no heartbeat follows a stop.
        let isRunning = self.state.withLock { state in
            state.failedDirectories = failed
            if !state.isStopped {
                hall.renewSession(of: self.setting.id, failedDirectories: failed)
            }
            return !state.isStopped
        }
        guard isRunning else {
            return false
        }
        storage.applyRetention(except: failed)
        if self.isViewOutdated, self.setting.hasQuorum {
            self.publish()
        }
        return true
    }

    private var isViewOutdated: Bool {
        self.setting.hall.currentView(sessionTimeout: self.setting.timing.session) != self.setting.hall.view
    }

    // MARK: Requests

    private func respond(to call: KafkaCall) -> [UInt8]? {
        // Every request needs a handler, so a broker whose handlers are all blocked answers nothing.
        self.handlers.wait()
        self.state.withLock { $0.busyHandlers += 1 }
        if !self.setting.isKRaft, call.asksForTopicSettings {
            // The handler waits for ZooKeeper, also after the client has closed its connection.
            self.waitForQuorum(atMost: nil)
        }
        self.state.withLock { $0.busyHandlers -= 1 }
        self.handlers.signal()

        var versions = KafkaResponses.offered
        if self.setting.isKRaft {
            versions[KafkaCall.describeQuorum] = 0...2
            let isForwarded = [KafkaCall.describeQuorum, KafkaCall.listReassignments].contains(call.api)
            if isForwarded, !self.waitForQuorum(atMost: self.setting.timing.forwarding) {
                return call.timeoutResponse
            }
        } else if call.api == KafkaCall.listReassignments, self.setting.hall.view.controller == self.setting.id,
            self.isViewOutdated
        {
            // The controller's one event thread is busy with the change until ZooKeeper answers.
            self.waitForQuorum(atMost: nil)
        }
        return self.isStopped ? nil : self.setting.respond(to: call, versions: versions)
    }

    @discardableResult
    private func waitForQuorum(atMost limit: Duration?) -> Bool {
        self.setting.timing.wait(atMost: limit) { self.isStopped || self.setting.hasQuorum }
    }
}

extension StandInSetting.Timing {
    func pause() {
        Thread.sleep(forTimeInterval: self.tick / .seconds(1))
    }

    /// Blocks until the condition holds, and returns `false` if the limit passes first.
    func wait(atMost limit: Duration?, until condition: () -> Bool) -> Bool {
        let start = ContinuousClock.now
        while !condition() {
            if let limit, ContinuousClock.now - start >= limit {
                return false
            }
            self.pause()
        }
        return true
    }
}
