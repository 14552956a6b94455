// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import HTTPRequests
import HostCommands
import LiveProbes
import MonitorProbes
import Monitoring
import Probes
package import RunPlan
package import RunReports
package import RunStorage
import RunTracing
import RunVocabulary
import SSHClient
import SecretMasking
package import SelfhealConfiguration
import SystemIO
import WatchSettings

/// Shows the whole job of a runbook on the real cluster, and changes nothing.
///
/// It connects a ``DryRunDriver`` to the adapters that only read.
package struct DryRun {
    private let binding: RunBinding
    private let configuration: SelfhealConfiguration
    private let runsReads: Bool
    private let store: StoreState

    /// Creates a dry run; with `runsReads`, it executes the commands and requests that only read.
    package init(binding: RunBinding, configuration: SelfhealConfiguration, runsReads: Bool, store: (any Store)? = nil)
    {
        self.store = StoreState(configuration: configuration, store: store)
        self.binding = binding
        self.configuration = configuration
        self.runsReads = runsReads
    }

    /// Returns the job as a dry run shows it, without contacting a host: whatever a probe would find is undecided.
    package static func offline(_ binding: RunBinding, width: Int) async -> DryRunReport {
        var binding = binding
        // The report replaces this id with its expression, so no command may contain it by chance.
        binding.run = RunID("00000000-000000-plan")
        let report = DryRunReport(of: binding, width: width, showsExpressions: false)
        var driver = DryRunDriver(binding, report: report, probes: nil, clock: SystemWallClock()) { _ in }
        return await driver.run()
    }

    /// Completes the report, and passes each of its lines to `show` as it is added.
    package func run(_ report: DryRunReport, show: @escaping (DryRunReport.Line) -> Void) async throws -> DryRunReport {
        let (inventory, configured) = (self.binding.inventory, self.configuration.secrets)
        try DescriptorLimit.raise(forNodes: inventory.nodes.count)
        let prober = try SocketProber()
        let client = try SSHClient()
        let transfer = CurlTransfer()
        var probeRunner = LiveProbeRunner(
            prober: prober,
            client: client,
            transfer: transfer,
            requests: RequestLedger(storeDirectory: self.configuration.storeDirectory),
            learned: LearnedFacts(storeDirectory: self.configuration.storeDirectory),
            kafkaMemory: self.store.kafkaMemory,
            secrets: configured
        )
        probeRunner.hiddenVariables = self.configuration.variables.union(TraceSettings.secretVariables)
        let read = self.store.settingReader
        probeRunner.failover = FailoverContext(of: self.binding, self.configuration, reading: read)
        let clock = SystemWallClock()
        let secrets = RunSecrets(of: self.binding, parameters: [:], configured: configured)
        var checks = AdmissionProbes(probeRunner, in: inventory, timeout: self.configuration.watch.timeout)
        // A move would have taken its lock by then.
        checks.coordinator = { [probeRunner, isMove = self.binding.plan.takesFailoverLock] in
            isMove ? .ownMove : await probeRunner.coordinatorState(in: inventory)
        }
        var begun = report
        for (text, isWait) in await self.heldLocks(clock: clock) {
            if isWait { begun.add(remark: text) } else { begun.add(obstacleToRun: text) }
        }
        var driver = DryRunDriver(self.binding, report: begun, probes: probeRunner, clock: clock, show: show)
        driver.secrets = secrets
        driver.lookups = DryRunLookups(probes: probeRunner, clock: clock, inventory: inventory, secrets: secrets)
        driver.guardRails = await DryRunGuardRails(self.binding, self.store, probes: checks, now: clock.now)
        if self.binding.plan.hasSchedule {
            var scheduled = self.binding
            (scheduled.isJob, scheduled.forcedAt) = (true, nil)
            driver.scheduleRails = await DryRunGuardRails(scheduled, self.store, probes: checks, now: clock.now)
        }
        driver.files = FilePreview(probes: probeRunner, inventory: inventory, secrets: secrets)
        let actions = EngineActions(registered: ["kafka": KafkaCommands(inventory: inventory)])
        driver.reader = DryRunReader(
            requests: CurlRequestRunner(transfer: transfer, inventory: inventory, secrets: configured),
            commands: self.runsReads ? ActionPipeline([actions], commands: self.commands(through: client)) : nil,
            inventory: inventory,
            secrets: secrets
        )
        let report = await driver.run()
        await client.shutDown()
        await transfer.shutdown()
        await prober.shutdown()
        return report
    }

    private func heldLocks(clock: any WallClock) async -> [(text: String, isWait: Bool)] {
        guard !self.binding.plan.locks.isEmpty else {
            return []
        }
        return await self.store.read { try await LockManager(store: $0, clock: clock).forecast(for: self.binding) }
            ?? []
    }

    /// Returns a runner for commands without receipts, which uses neither its term nor its directory.
    private func commands(through client: SSHClient) -> ReceiptCommandRunner {
        let hidden = self.configuration.variables.union(TraceSettings.secretVariables)
        return ReceiptCommandRunner(
            client: client,
            term: Term(0),
            family: "dry-run",
            localDirectory: self.configuration.storeDirectory.absolutePath,
            supervisor: LocalSupervisor(environment: LocalEnvironment(without: hidden)),
            memory: NoIncarnations()
        )
    }
}

/// The memory of a runner that keeps no receipts.
private struct NoIncarnations: IncarnationMemory {
    func incarnation(at place: String) -> String? {
        nil
    }

    func remember(_ incarnation: String, at place: String) throws {
        throw EngineError("a dry run keeps no receipts")
    }
}
