// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Glibc
import Leadership
import Logging
import Monitoring
import ProblemTracking
import ProjectFiles
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization
import SystemIO
import WatchSettings

/// Sends the pages that cannot go through the store, because it fails or this instance is not the leader.
///
/// A ``LocalMarker`` has the ``PageRecord`` of each open page, so that the next process can resolve it.
final class DirectPages: Sendable {
    enum Kind: String, CaseIterable {
        /// The instance cannot reach the shared store.
        case store
        /// A standby waits for confirmation.
        case takeover
        /// A write to the store hangs.
        case stall = "store-stall"
        /// A follower cannot open its HTTP listener.
        case listener
        case exit
        /// A daemon has ended before it monitored anything.
        case start
    }

    private struct State {
        /// The pages that this process has sent and not resolved.
        var open: Set<Kind> = []
        /// The deployments in the keys of those and of the pages that an earlier process has left open.
        var keys: [Kind: String]
        /// The last delivery of each kind, for which the next one waits.
        var deliveries: [Kind: Task<Void, Never>] = [:]
    }

    /// The time allowed for notifying operators before the daemon exits.
    static let exitTimeout = Milliseconds.seconds(20)

    /// How long a daemon must run before a page about its start or exit is resolved, so that a loop pages once.
    static let stableTime = Milliseconds.seconds(20)
    /// The same after a crash, which may need a hang and the watchdog to recur.
    private static let stableTimeAfterCrash = Milliseconds.minutes(5)

    private let instance: String?
    private let directory: String
    private let configuration: @Sendable () -> SelfhealConfiguration
    private let logger: Logger
    private let state: Mutex<State>

    /// `instance` is `nil` unless the store is shared.
    init(of instance: String?, logger: Logger, configuration: @escaping @Sendable () -> SelfhealConfiguration) {
        let directory = configuration().storeDirectory
        (self.instance, self.directory, self.configuration, self.logger) = (instance, directory, configuration, logger)
        _ = Deployment.name(of: configuration())
        let keys = Kind.allCases.map {
            ($0, Self.marker(of: $0, in: directory).value.map(PageRecord.init(text:))?.deployment)
        }
        self.state = Mutex(State(keys: Dictionary(uniqueKeysWithValues: keys).compactMapValues { $0 }))
    }

    /// Sends a page unless it is open, and returns whether it did.
    @discardableResult
    func open(_ kind: Kind, _ text: String) -> Bool {
        let deployment = Deployment.name(of: self.configuration())
        guard self.state.withLock({ $0.open.insert(kind).inserted }) else {
            return false
        }
        let earlier = self.state.withLock { $0.keys.updateValue(deployment, forKey: kind) }
        if let earlier, earlier != deployment {
            self.send(self.notice(kind, "A new page replaces it.", severity: .info), as: kind, resolving: earlier)
        }
        self.send(self.notice(kind, text), as: kind, resolving: nil)
        // The directory may be on the volume that hangs.
        _ = BackgroundThread.start(name: "page marker") { Self.marker(of: kind, in: self.directory).set(deployment) }
        return true
    }

    /// Resolves a page if it is open.
    func resolve(_ kind: Kind, _ text: String) {
        let deployment = self.state.withLock { state in
            state.open.remove(kind)
            return state.keys.removeValue(forKey: kind)
        }
        guard let deployment else {
            return
        }
        let (notice, marker) = (self.notice(kind, text, severity: .info), Self.marker(of: kind, in: self.directory))
        guard kind == .exit, marker.value.map(PageRecord.init(text:))?.isCrash == true else {
            return self.send(notice, as: kind, resolving: deployment)
        }
        _ = Task {
            try await Task.sleep(for: Self.stableTimeAfterCrash.duration, clock: .continuous)
            if marker.value != nil {
                self.send(notice, as: kind, resolving: deployment)
            }
        }
    }

    /// Pages that `serve` ends although no one has asked it to, and returns the failures of the channels.
    ///
    /// The same cause pages once until a daemon has run again. A process beside a running daemon pages no one.
    static func page(_ exit: DaemonExit, under configuration: SelfhealConfiguration) async -> [String] {
        let channels = configuration.daemonChannels.filter(configuration.channels.map(\.name).contains)
        let store = StoreState(configuration: configuration)
        guard !channels.isEmpty, !store.isHeldByDaemon || store.engine == exit.process else {
            return []
        }
        let kind: Kind = exit.hasStarted ? .exit : .start
        let marker = self.marker(of: kind, in: configuration.storeDirectory)
        let earlier = marker.value.map(PageRecord.init(text:))
        var record = PageRecord(of: exit, deployment: Deployment.name(of: configuration))
        let due = earlier?.cause == record.cause ? channels.filter((earlier?.missedChannels ?? []).contains) : channels
        guard !due.isEmpty else {
            return []
        }
        // The process that reports a crash has to find the instance's name.
        let own = configuration.storePostgres.flatMap { _ in try? InstanceIdentity(daemonOf: configuration, version: "")
        }
        let instance = exit.instance ?? own?.instance.id
        let replaced = earlier.flatMap { $0.deployment == record.deployment ? nil : $0.deployment }
        let delivery = Task {
            if let replaced {
                let notice = self.notice(kind, of: instance, "A new page replaces it.", .info)
                _ = await configuration.sendDirectly(notice, on: channels, isResolution: true, under: replaced.keyName)
            }
            let notice = self.notice(kind, of: instance, exit.text, .critical)
            return await self.failures(sending: notice, on: replaced == nil ? due : channels, configuration)
        }
        let failures = await self.finish(delivery)
        if failures.count < channels.count {
            try? NewFile.createDirectory(TextFile.directory(of: configuration.storeDirectory))
            mkdir(configuration.storeDirectory, 0o700)
            record.missedChannels = failures.keys.sorted()
            marker.set(record.text)
        }
        return failures.values.sorted()
    }

    /// Sends a page, and returns the failure of each channel that has missed it.
    private static func failures(
        sending notice: IncidentNotice,
        on channels: [String],
        _ configuration: SelfhealConfiguration
    ) async -> [String: String] {
        await withTaskGroup(of: (String, String?).self) { group in
            for name in channels {
                group.addTask {
                    (name, await configuration.sendDirectly(notice, on: [name], isResolution: false).first)
                }
            }
            var failures: [String: String] = [:]
            for await (name, failure) in group {
                failures[name] = failure
            }
            return failures
        }
    }

    /// Waits for a delivery, and cancels it after ``exitTimeout``.
    private static func finish<Value>(_ delivery: Task<Value, Never>) async -> Value {
        let timer = Task {
            try await Task.sleep(for: Self.exitTimeout.duration, clock: .continuous)
            delivery.cancel()
        }
        defer { timer.cancel() }
        return await delivery.value
    }

    private func notice(_ kind: Kind, _ text: String, severity: Severity = .critical) -> IncidentNotice {
        Self.notice(kind, of: self.instance, text, severity)
    }

    private static func notice(
        _ kind: Kind,
        of instance: String?,
        _ text: String,
        _ severity: Severity
    ) -> IncidentNotice {
        // A daemon that cannot start does not know its instance.
        let incident = (kind == .start ? nil : instance).map { "\(kind.rawValue)-\($0)" } ?? kind.rawValue
        return IncidentNotice(severity: severity, runbook: nil, message: text, incident: incident)
    }

    private static func marker(of kind: Kind, in directory: String) -> LocalMarker {
        LocalMarker("paged-\(kind.rawValue)", beside: directory)
    }

    /// Sends a page, or the resolution of the page that a deployment has opened.
    private func send(_ notice: IncidentNotice, as kind: Kind, resolving opener: String?) {
        let isResolution = opener != nil
        let configuration = self.configuration()
        let channels = kind == .takeover ? configuration.takeoverChannels : configuration.daemonChannels
        self.state.withLock { state in
            state.deliveries[kind] = Task { [earlier = state.deliveries[kind]] in
                await earlier?.value
                let failures = await configuration.sendDirectly(
                    notice,
                    on: channels,
                    isResolution: isResolution,
                    under: opener?.keyName
                )
                for failure in failures {
                    self.logger.log(.error, event: "notice_failed", failure, fields: [])
                }
                if isResolution, failures.isEmpty, !self.state.withLock({ $0.open.contains(kind) }) {
                    Self.marker(of: kind, in: self.directory).remove()
                }
            }
        }
    }
}

extension String {
    fileprivate var keyName: String? { self.isEmpty ? nil : self }
}
