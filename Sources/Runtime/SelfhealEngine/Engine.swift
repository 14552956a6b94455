// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
package import CurlTransfer
import HTTPRequests
import HostCommands
package import Leadership
import LiveProbes
import MonitorProbes
import Monitoring
import Outbox
import Probes
import ProblemTracking
import RunCore
package import RunExecutor
package import RunPlan
package import RunPorts
import RunReports
package import RunStorage
import RunTracing
package import RunVocabulary
import SSHClient
import SecretMasking
package import SelfhealConfiguration
import Synchronization
package import SystemIO
import WatchSettings

/// The engine of one store.
///
/// It is the store's only writer, and drives the runs. It knows no callers: operators reach it through the control service.
package final class Engine: Sendable {
    struct State {
        var handles: [RunID: (handle: RunDriver.Handle, scope: MonitorScope, output: RecentOutput)] = [:]
        /// The runs that this engine has created but not started driving, cached to avoid reading them back.
        var fresh: [RunID: RunBinding] = [:]
        /// The store's permanent name.
        var family: String?
    }

    /// The maximum number of cached new runs.
    ///
    /// A run is normally driven right after its creation.
    private static let freshLimit = 1_000

    private let settings: Mutex<SelfhealConfiguration>
    package let store: any Store
    /// The lease of a shared store, which is checked before anything is sent.
    let lease: Lease?
    private let prober: SocketProber
    let client: SSHClient
    package let transfer: CurlTransfer
    private let requests: RequestLedger
    private let kafkaMemory: KafkaMemory
    let supervisor: LocalSupervisor
    package let auditTrail: AuditTrail
    let outbox: OutboxDispatcher
    let locks: LockManager
    let freezes: FreezeStore
    package let holds: HoldStore
    package let silences: SilenceKeeper
    /// The runs whose diagnosis is running.
    let diagnosing = Mutex<Set<RunID>>([])
    /// Orders the start of a run's driver and the direct writes to its journal.
    let journalTurns = RunTurns()
    /// The runs of this engine that a hold may have paused.
    let heldRuns = Mutex<Set<RunID>>([])
    /// The time at which each run that a limit pauses may continue.
    let limitEnds = Mutex<[RunID: Instant]>([:])
    /// The resolved triggers of the runs that wait for a lock, and so have no journal yet.
    let earlyResolutions = Mutex<[RunID: String]>([:])
    /// The task that converts the older runs.
    let conversion = Mutex<Task<Void?, Never>?>(nil)
    let encodingCache = EncodingCache()
    let state = Mutex(State())
    /// The daemon holds the engine, so ``close()`` releases it.
    let attachedDaemon = Mutex<(any AttachedDaemon)?>(nil)
    package let debugControls: DebugControls
    let traceExport = TraceExport()
    package let clock = SystemWallClock()

    /// The number of characters of a trigger's reason that are stored with its run.
    private static let causeLimit = 4_000

    /// Locks the store.
    ///
    /// The engine takes over `store`, which must be open for writing. Without one it opens SQLite.
    ///
    /// - Throws: ``EngineError`` if another engine holds the store, if it cannot be written, or if a channel is
    ///   invalid.
    package static func open(
        _ configuration: SelfhealConfiguration,
        store: (any Store)? = nil,
        lease: Lease? = nil
    ) throws(EngineError) -> Engine {
        try Engine(configuration, store: store, lease: lease)
    }

    private init(_ configuration: SelfhealConfiguration, store: (any Store)?, lease: Lease?) throws(EngineError) {
        self.lease = lease
        do {
            self.store = try store ?? StoreAccess.openSQLite(configuration, for: .writing)
            self.auditTrail = try AuditTrail(store: self.store, configuration: configuration)
            try DescriptorLimit.raise(forNodes: configuration.spanningInventory.nodes.count)
            self.prober = try SocketProber()
            self.client = try SSHClient()
        } catch let error as StoreError {
            throw EngineError(describing: error)
        } catch {
            throw EngineError("\(error)")
        }
        self.locks = LockManager(store: self.store, clock: self.clock)
        self.freezes = FreezeStore(store: self.store, clusters: configuration.clusters, audit: self.auditTrail)
        self.holds = HoldStore(
            store: self.store,
            inventory: configuration.spanningInventory,
            audit: self.auditTrail,
            clock: self.clock
        )
        self.silences = SilenceKeeper(self.holds, of: self.store)
        self.kafkaMemory = KafkaMemory(in: self.store)
        self.transfer = CurlTransfer()
        self.requests = RequestLedger(storeDirectory: configuration.storeDirectory)
        let hidden = configuration.variables.union(self.traceExport.secretVariables)
        self.supervisor = LocalSupervisor(environment: LocalEnvironment(without: hidden))
        self.debugControls = DebugControls(configuration.logging)
        self.settings = Mutex(configuration)
        let channels = try configuration.outboxChannels(over: self.transfer).checking(lease)
        let measured = self.debugControls.measuring(channels)
        self.outbox = OutboxDispatcher(store: self.store, clock: self.clock, channels: measured)
        self.followHolds()
    }

    package var configuration: SelfhealConfiguration {
        self.settings.withLock { $0 }
    }

    deinit {
        self.outbox.stop()
    }

    /// Applies a new configuration.
    ///
    /// Active runs keep the nodes that they started with, and all notifications use the new channels.
    ///
    /// - Throws: ``EngineError`` if a channel is invalid or the store has changed. Nothing is changed in that case.
    package func reconfigure(_ configuration: SelfhealConfiguration) throws(EngineError) {
        try Self.checkChange(from: self.configuration, to: configuration)
        let channels = try configuration.outboxChannels(over: self.transfer).checking(self.lease)
        do {
            self.auditTrail.policy = try AuditTrail.Policy(configuration)
        } catch {
            throw EngineError("\(error)")
        }
        self.settings.withLock { $0 = configuration }
        self.holds.adopt(configuration.spanningInventory)
        self.debugControls.configure(configuration.logging)
        self.outbox.channels = self.debugControls.measuring(channels)
        let hidden = configuration.variables.union(self.traceExport.secretVariables)
        self.supervisor.environment = LocalEnvironment(without: hidden)
        self.keepSilences()
    }

    /// Removes the access that a configuration which is not loaded no longer grants, and returns whether there was any.
    package func withdrawAccess(notIn rules: AccessRules) -> Bool {
        self.settings.withLock { configuration in
            let old = configuration
            configuration = old.withdrawingAccess(notIn: rules)
            return configuration != old
        }
    }

    /// Releases the store.
    ///
    /// Another engine can resume the unfinished runs.
    package func close() async {
        await self.endConversion()
        self.attachedDaemon.withLock { $0 = nil }
        self.holds.observe(nil)
        await self.silences.stop()
        await self.outbox.stop()?.value
        await self.client.shutDown()
        await self.prober.shutdown()
        await self.transfer.shutdown()
        self.supervisor.removeSpares()
        await self.store.close()
        await self.traceExport.exporter?.close()
    }

    package var probes: any ProbeRunner {
        self.probeRunner
    }

    var probeRunner: LiveProbeRunner {
        var runner = LiveProbeRunner(
            prober: self.prober,
            client: self.client,
            transfer: self.transfer,
            requests: self.requests,
            learned: LearnedFacts(storeDirectory: self.configuration.storeDirectory),
            kafkaMemory: self.kafkaMemory,
            secrets: self.configuration.secrets
        )
        runner.hiddenVariables = self.configuration.variables.union(self.traceExport.secretVariables)
        return runner
    }

    /// Passes on each loss of committed records that the monitors find, with the ``Inventory/home`` of its cluster.
    package func forEachKafkaLoss(_ body: (_ home: String?, _ text: String) -> Void) async {
        for await loss in self.kafkaMemory.losses.stream { body(loss.home, loss.text) }
    }

    /// A probe runner with the configured monitoring timeout.
    package var monitors: any ProbeRunner {
        LiveProbeRunner(
            prober: self.prober,
            client: self.client,
            transfer: self.transfer,
            observationTimeout: self.configuration.watch.timeout,
            requests: self.requests,
            learned: LearnedFacts(storeDirectory: self.configuration.storeDirectory),
            kafkaMemory: self.kafkaMemory,
            secrets: self.configuration.secrets
        )
    }

    // MARK: Runs

    /// Persists a new run, together with the answer to its alert, without starting it.
    package func create(
        _ binding: RunBinding,
        source: String,
        cause: String? = nil,
        answering alert: Int64? = nil
    ) async throws {
        let (row, settings) = (try self.row(of: binding, source), try self.storedSettings(of: binding, cause: cause))
        let audit = try self.auditTrail.rows([AuditEvent(creating: row.summary, of: binding, cause: cause)])
        try await self.store.createRun(
            row,
            first: [],
            answering: alert,
            settings: settings,
            audit: audit,
            outbox: OutboxChanges()
        )
        self.state.withLock { state in
            if state.fresh.count < Self.freshLimit {
                state.fresh[binding.run] = binding
            }
        }
    }

    /// Returns the values that are stored together with a new run.
    func storedSettings(of binding: RunBinding, cause: String?) throws -> [StoreSetting] {
        let (clusters, run) = (RunClusters(of: binding), binding.run.text)
        return [
            clusters == RunClusters() ? nil : try StateKeys.clusters(ofRun: run).setting(clusters),
            try binding.retry.map { try StateKeys.retry(ofRun: $0.run.text).setting(run) },
            try binding.restart.map { try StateKeys.restart(ofRun: $0.run.text).setting("") },
            try binding.restart.map { try StateKeys.successor(ofRun: $0.run.text).setting(run) },
            try cause.map { try StateKeys.cause(ofRun: run).setting($0.prefix(Self.causeLimit).printableLines) },
        ].compactMap { $0 }
    }

    func row(of binding: RunBinding, _ source: String) throws -> RunRow {
        // The shared inventory is stored separately.
        var own = binding
        own.inventory = Inventory(clusterName: "", clusterID: "", nodes: [], services: [])
        let now = self.clock.now.milliseconds
        let plan = try self.encodingCache.text(of: binding.plan)
        let summary = RunSummary(
            id: binding.run.text,
            runbook: binding.plan.runbook,
            title: binding.plan.title,
            planDigest: plan.digest,
            requestedBy: binding.requestedBy.text,
            createdAt: now,
            parameters: JSON.object(
                binding.shownParameters.map { JSONMember($0.name, .string($0.text)) }
            ).text,
            locks: binding.locks.map(\.name),
            state: RunState.running.rawValue,
            outcome: nil,
            updatedAt: now
        )
        return RunRow(
            summary: summary,
            plan: try own.canonicalBytes(withPlan: plan.bytes),
            source: source,
            inventory: try self.encodingCache.text(of: binding.inventory)
        )
    }

    /// Returns a run's binding, and whether this engine has just created the run.
    func binding(of run: RunID) async throws -> (RunBinding, isFresh: Bool) {
        if let binding = self.state.withLock({ $0.fresh.removeValue(forKey: run) }) {
            return (binding, true)
        }
        return (try await self.store.binding(of: run), false)
    }

    func family() async throws -> String {
        if let known = self.state.withLock({ $0.family }) {
            return known
        }
        let family = try await StoredIncarnations.family(of: self.store)
        self.state.withLock { $0.family = family }
        return family
    }

    /// The runs that have not ended, oldest first.
    package func unfinished() async throws -> [RunSummary] {
        try await self.store.runs(.unfinished)
    }

    package func findRun(_ prefix: String) async throws -> RunID {
        RunID(try await self.store.findRun(prefix).id)
    }

    var drivenRuns: [RunID] {
        self.state.withLock { Array($0.handles.keys) }
    }

    /// Returns the newest output of the commands that a run waits for.
    package func recentOutput(of run: RunID) -> [EffectID: RecentOutput.Streams] {
        self.state.withLock { $0.handles[run]?.output }?.all ?? [:]
    }

    func handle(of run: RunID) -> RunDriver.Handle? {
        self.state.withLock { $0.handles[run]?.handle }
    }

    /// Returns a handle to a run, whether this engine drives it or it is only in the store.
    package func reach(_ run: RunID) -> any ReachableRun {
        guard let (handle, scope, _) = self.state.withLock({ $0.handles[run] }) else {
            var stored = StoredRun(id: run, store: self.store, audit: self.auditTrail) { self.notices(of: $0) }
            stored.holds = self.holds
            return WaitingRun(stored: stored, engine: self)
        }
        return DrivenRun(handle: handle, store: self.store, locks: self.locks, monitor: self.monitor(scope))
    }
}

extension Error {
    /// Whether the error means that a run's journal or plan is corrupt, as opposed to inaccessible.
    package var indicatesCorruption: Bool {
        if case .corrupt? = (self as? StoreError)?.code { true } else { self is ReplayError }
    }
}
