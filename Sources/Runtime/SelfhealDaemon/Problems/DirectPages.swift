// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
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
/// An empty file in the local directory marks each open page, so that the next process can resolve it.
final class DirectPages: Sendable {
    enum Kind: String, CaseIterable {
        /// The instance cannot reach the shared store.
        case store
        /// A standby waits for confirmation.
        case takeover
        /// A write to the store hangs.
        case stall = "store-stall"
        case exit
        /// The files of a starting daemon have errors.
        case start
    }

    private struct State {
        /// The pages that this process has sent and not resolved.
        var open: Set<Kind> = []
        /// The pages that an earlier process has left open.
        var inherited: Set<Kind>
        /// The last delivery of each kind, for which the next one waits.
        var deliveries: [Kind: Task<Void, Never>] = [:]
    }

    /// The time allowed for notifying operators before the daemon exits.
    static let exitTimeout = Milliseconds.seconds(20)

    private let instance: String?
    private let directory: String
    private let configuration: @Sendable () -> SelfhealConfiguration
    private let logger: Logger
    private let state: Mutex<State>

    /// `instance` is `nil` unless the store is shared.
    init(of instance: String?, logger: Logger, configuration: @escaping @Sendable () -> SelfhealConfiguration) {
        let directory = configuration().storeDirectory
        (self.instance, self.directory, self.configuration, self.logger) = (instance, directory, configuration, logger)
        let inherited = Kind.allCases.filter { access(Self.marker(of: $0, in: directory), F_OK) == 0 }
        self.state = Mutex(State(inherited: Set(inherited)))
    }

    /// Sends a page unless it is open, and returns whether it did.
    @discardableResult
    func open(_ kind: Kind, _ text: String) -> Bool {
        guard self.state.withLock({ $0.open.insert(kind).inserted }) else {
            return false
        }
        self.send(self.notice(kind, text), as: kind, isResolution: false)
        // The directory may be on the volume that hangs.
        _ = BackgroundThread.start(name: "page marker") { self.mark(kind) }
        return true
    }

    /// Resolves a page if it is open.
    func resolve(_ kind: Kind, _ text: String) {
        if self.state.withLock({ [$0.open.remove(kind), $0.inherited.remove(kind)] != [nil, nil] }) {
            self.send(self.notice(kind, text, severity: .info), as: kind, isResolution: true)
        }
    }

    /// Pages that the process is about to exit, and waits for the delivery.
    func pageExit(because reason: String) async {
        self.mark(.exit)
        self.open(.exit, "\(self.instance.map { "Instance \($0)" } ?? "The daemon") is exiting: \(reason)")
        if let delivery = self.state.withLock({ $0.deliveries[.exit] }) {
            await Self.finish(delivery)
        }
    }

    /// Pages that a daemon cannot start, once until one has started, and returns the failures of the channels.
    static func pageFailedStart(because reason: String, under configuration: SelfhealConfiguration) async -> [String] {
        let directory = configuration.storeDirectory
        let channels = configuration.watch.channels.filter(configuration.channels.map(\.name).contains)
        guard !channels.isEmpty, access(self.marker(of: .start, in: directory), F_OK) != 0,
            !StoreState(configuration: configuration).isHeldByDaemon
        else {
            return []
        }
        let text = "The daemon cannot start: \(reason). For all errors, run 'selfheal config check'."
        let notice = IncidentNotice(severity: .critical, runbook: nil, message: text, incident: Kind.start.rawValue)
        let delivery = Task { await configuration.sendDirectly(notice, on: channels, isResolution: false) }
        let failures = await self.finish(delivery)
        if failures.count < channels.count {
            try? NewFile.createDirectory(TextFile.directory(of: directory))
            mkdir(directory, 0o700)
            self.mark(.start, in: directory)
        }
        return failures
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

    func notice(_ kind: Kind, _ text: String, severity: Severity = .critical) -> IncidentNotice {
        // A daemon that cannot start does not know its instance.
        let incident = (kind == .start ? nil : self.instance).map { "\(kind.rawValue)-\($0)" } ?? kind.rawValue
        return IncidentNotice(severity: severity, runbook: nil, message: text, incident: incident)
    }

    /// Makes the next process resolve a page; an empty file can usually be created even on a full disk.
    func mark(_ kind: Kind) {
        Self.mark(kind, in: self.directory)
    }

    private static func mark(_ kind: Kind, in directory: String) {
        let file = Glibc.open(
            self.marker(of: kind, in: directory),
            O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC,
            0o600
        )
        if file >= 0 {
            close(file)
        }
    }

    private static func marker(of kind: Kind, in directory: String) -> String {
        "\(directory)/paged-\(kind.rawValue)"
    }

    private func send(_ notice: IncidentNotice, as kind: Kind, isResolution: Bool) {
        let configuration = self.configuration()
        let channels = kind == .takeover ? configuration.takeoverChannels : configuration.watch.channels
        self.state.withLock { state in
            state.deliveries[kind] = Task { [earlier = state.deliveries[kind]] in
                await earlier?.value
                let failures = await configuration.sendDirectly(notice, on: channels, isResolution: isResolution)
                for failure in failures {
                    self.logger.log(.error, event: "notice_failed", failure, fields: [])
                }
                if isResolution, failures.isEmpty, !self.state.withLock({ $0.open.contains(kind) }) {
                    unlink(Self.marker(of: kind, in: self.directory))
                }
            }
        }
    }
}
