// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import HTTPRequests
import LiveProbes
import Monitoring
import Probes
import RunCore
import RunExecutor
package import RunPlan
import RunPorts
import RunReports
import RunVocabulary
import SSHClient
package import SelfhealConfiguration
import SystemIO

/// Runs a runbook's probes and decisions against the real cluster, and prints the commands instead of sending them.
///
/// It assumes that approvers agree and that commands succeed, and says so. It stops where the run would read the result of a command,
/// or probe a cluster that a command would have changed.
package struct DryRun {
    /// A runbook that loops over probes alone would otherwise never end.
    private static let eventLimit = 10_000
    private static let stopAdvice = "a dry run executes no commands; 'selfheal plan' shows every branch"

    private let binding: RunBinding
    private let configuration: SelfhealConfiguration
    private let width: Int
    private let output: (String) -> Void
    private let progress: (String) -> Void

    /// Whether each step is followed by its key and its expressions.
    package var showsExpressions = false

    /// Creates a dry run; `output` receives what the run would do, and `progress` its timeline, shortened for `width` columns.
    package init(
        binding: RunBinding,
        configuration: SelfhealConfiguration,
        width: Int,
        output: @escaping (String) -> Void,
        progress: @escaping (String) -> Void
    ) {
        self.binding = binding
        self.configuration = configuration
        self.width = width
        self.output = output
        self.progress = progress
    }

    package func run() async throws {
        try DescriptorLimit.raise(forNodes: self.binding.inventory.nodes.count)
        let prober = try SocketProber()
        let client = try SSHClient()
        let transfer = CurlTransfer()
        let requests = RequestLedger(storeDirectory: self.configuration.storeDirectory)
        var probeRunner = LiveProbeRunner(
            prober: prober,
            client: client,
            transfer: transfer,
            requests: requests,
            secrets: self.configuration.secrets
        )
        let read = StoreState(configuration: self.configuration).settingReader
        probeRunner.failover = FailoverContext(of: self.binding, self.configuration, reading: read)
        let clock = SystemWallClock()
        var machine = RunMachine(binding: self.binding)
        var inbox: [RunEvent] = [.started(at: clock.now)]
        let probes = AdmissionProbes(probeRunner, in: self.binding.inventory, timeout: self.configuration.watch.timeout)
        var walk = Walk(
            assumed: AssumedResults(in: self.binding.plan),
            timeline: Timeline(of: self.binding.run, width: self.width),
            guardRails: await DryRunGuardRails(self.binding, self.configuration, probes: probes, now: clock.now),
            queries: CurlRequestRunner(
                transfer: transfer,
                inventory: self.binding.inventory,
                secrets: self.configuration.secrets
            ),
            secrets: RunSecrets(of: self.binding, parameters: [:], configured: self.configuration.secrets)
        )
        if let refusal = walk.guardRails.refusalToStart {
            self.output("without --force, the run would be refused: \(refusal)")
        }
        for _ in 0..<Self.eventLimit where walk.end == nil {
            guard !inbox.isEmpty else {
                guard let moment = machine.wakeAt else {
                    break
                }
                walk.end = walk.didAct ? "stopped here: the run would now wait for the effect of its commands" : nil
                if walk.wasRefused {
                    walk.end = "a guard rail would refuse a command, and the run would wait before it continues"
                }
                if walk.end == nil {
                    await clock.sleep(until: moment)
                    inbox.append(.clockReached(at: max(moment, clock.now)))
                }
                continue
            }
            let event = inbox.removeFirst()
            _ = walk.timeline.lines(for: event)
            for effect in try machine.handle(event) {
                if let answer = await self.follow(effect, probeRunner, clock, &walk) {
                    inbox += answer
                }
            }
        }
        await client.shutDown()
        await transfer.shutdown()
        await prober.shutdown()
        let end = walk.end ?? (inbox.isEmpty ? "nothing more would happen" : "stopped after \(Self.eventLimit) events")
        let gates = walk.gates.map { "'\($0)'" }.joined(separator: ", ")
        self.output("dry run: \(end)\(gates.isEmpty ? "" : "; this assumes approval at \(gates)")")
        if !walk.assumed.steps.isEmpty {
            let steps = walk.assumed.steps.map { "'\($0)'" }.joined(separator: ", ")
            self.output("not executed, and assumed to succeed: \(steps)")
        }
    }

    /// Returns as many votes as the gate needs, from eligible approvers.
    private func approvals(of gate: Gate, at moment: Instant) -> [RunEvent] {
        (1...gate.needed).map { number in
            let person = PersonName("approver-\(number)")
            let roles = gate.from.compactMap { if case .role(let role) = $0 { role } else { nil } }
            let named = gate.from.compactMap { if case .person(let name) = $0 { name } else { nil } }
            let who = roles.isEmpty && number <= named.count ? named[number - 1] : person
            let vote = Vote(
                person: who,
                roles: roles,
                decision: gate.answers[0],
                digest: gate.digest,
                comment: "assumed"
            )
            return .voted(gate.step, vote, at: moment)
        }
    }

    private struct Walk {
        /// The steps whose actions would have been sent.
        var acted: Set<StepKey> = []
        /// Whether any of those actions would have changed the cluster.
        var didAct = false
        /// The targets of those changes.
        var changed: Set<NodeName?> = []
        var assumed: AssumedResults
        /// The gates that would need approval.
        var gates: [String] = []
        var end: String?
        var wasRefused = false
        var timeline: Timeline
        var lastNotice = ""
        var guardRails: DryRunGuardRails
        let queries: CurlRequestRunner
        let secrets: RunSecrets
    }

    private func follow(
        _ effect: RunEffect,
        _ probeRunner: LiveProbeRunner,
        _ clock: SystemWallClock,
        _ walk: inout Walk
    ) async -> [RunEvent]? {
        guard walk.end == nil else {
            return nil
        }
        switch effect {
        case .probe(let request, let order):
            guard !walk.didAct else {
                walk.end = "stopped here: the run would now probe the effect of its commands"
                return nil
            }
            let reports = await probeRunner.probe(order, in: self.binding.inventory)
            return [.probed(request, reports: walk.secrets.mask(reports), at: clock.now)]
        case .observe(let request, let nodes):
            guard !walk.didAct else {
                walk.end = "stopped here: the run would now probe the effect of its commands"
                return nil
            }
            let reports = await probeRunner.observe(nodes, in: self.binding.inventory)
            return [.observed(request, reports: walk.secrets.mask(reports), at: clock.now)]
        case .act(let act) where act.isQuery && !walk.didAct:
            let began = RunEvent.began(act.effect, at: clock.now)
            let report: CommandReport
            do {
                report = walk.secrets.mask(response: await walk.queries.send(try walk.secrets.reveal(act)))
            } catch {
                report = CommandReport(.notSent(reason: error.message))
            }
            return [began, .ended(act.effect, report, at: clock.now)]
        case .act(let act):
            let place = act.target?.text ?? "this machine"
            let parts =
                act.setting.file.map { [$0.line(with: act.setting)] } ?? [act.command.text] + act.setting.details
            let whole = parts.joined(separator: ", ").printableLines
            let command = "\(whole)  (\(act.effectClass.rawValue), step \(act.step))"
            let verdict = await walk.guardRails.judge(act)
            if case .refused(let reason) = verdict {
                walk.wasRefused = true
                self.output("would refuse on \(place): \(command): \(reason)")
                let report = CommandReport.refused(because: reason)
                return [.began(act.effect, at: clock.now), .ended(act.effect, report, at: clock.now)]
            }
            walk.acted.insert(act.step)
            self.output("would run on \(place): \(command)")
            let preview = FilePreview(probes: probeRunner, inventory: self.binding.inventory, secrets: walk.secrets)
            var knownOutput: String?
            if let forecast = await preview.forecast(for: act) {
                self.output(forecast.lines.joined(separator: "\n"))
                if walk.changed.contains(act.target) {
                    self.output("this describes the file as it is now, without the earlier commands on \(place)")
                } else if case .writes(let isChanged) = forecast.result {
                    knownOutput = "changed=\(isChanged)\n"
                }
                if case .fails = forecast.result, !walk.changed.contains(act.target) {
                    walk.end = "stopped at '\(act.step)': it would fail on \(place)"
                    return nil
                }
            }
            if act.effectClass.isMutating {
                walk.didAct = true
                walk.changed.insert(act.target)
            }
            if walk.assumed.isBranching(on: act) {
                walk.end = "stopped at '\(act.step)': its exit status decides the next step, and \(Self.stopAdvice)"
                return nil
            }
            if case .undetermined = verdict {
                self.output("determined later: whether the guard rails allow this after the earlier commands")
            }
            return [
                .began(act.effect, at: clock.now),
                .ended(act.effect, walk.assumed.assumeSuccess(of: act, printing: knownOutput), at: clock.now),
            ]
        case .notify(let notice):
            self.output("would notify \(notice.channels.joined(separator: ", ")): \(notice.message)")
            walk.lastNotice = notice.message
            let deliveries = notice.channels.map { Delivery(channel: $0, failure: nil) }
            return [.notified(notice.id, deliveries: deliveries, at: clock.now)]
        case .openGate(let gate) where gate.kind != .approval:
            self.output("would wait for \(gate.awaited):\n\(gate.message)")
            guard gate.kind == .manualStep else {
                walk.end = "stopped at '\(gate.step)': an operator would choose \(gate.answerList)"
                return nil
            }
            if let input = gate.inputs.first(where: { $0.defaultText == nil }) {
                walk.end = "stopped at '\(gate.step)': the operator enters '\(input.name)', which has no default"
                return nil
            }
            self.output("assuming that it is done\(gate.inputs.isEmpty ? "" : " with the default inputs"):")
            return self.approvals(of: gate, at: clock.now)
        case .openGate(let gate):
            let who = gate.from.map(\.text).joined(separator: ", ")
            self.output("would request \(gate.needed.counted("approval")) from \(who):\n\(gate.message)")
            if let input = gate.inputs.first(where: { $0.defaultText == nil }) {
                walk.end = "stopped at '\(gate.step)': the approvers choose '\(input.name)', which has no default"
                return nil
            }
            walk.gates.append(gate.step.text)
            self.output("assuming that it is approved\(gate.inputs.isEmpty ? "" : " with the default inputs"):")
            return self.approvals(of: gate, at: clock.now)
        case .finish(let outcome, let reason):
            let isShown = reason.isEmpty || walk.lastNotice.firstRange(of: reason) != nil
            walk.end = "the run would end as \(outcome.rawValue)\(isShown ? "" : ": \(reason)")"
            return nil
        // Do not report success: nothing was sent, and that has already been printed.
        case .note(.left(let step, .succeeded, _)) where walk.acted.contains(step): return nil
        case .note(let note):
            if case .entered(let step, _, _) = note, let source = walk.assumed.result(neededBy: step) {
                walk.end = "stopped at '\(step)': it needs the result of '\(source)', and \(Self.stopAdvice)"
                return nil
            }
            let lines = walk.timeline.lines(for: effect, at: clock.now)
            for line in self.showsExpressions ? lines.flatMap(\.withSource) : lines {
                self.progress(line.text)
            }
            return nil
        case .inquire, .stop, .closeGate: return nil
        }
    }
}

extension Action {
    /// Whether it is a request that its runbook declares with `effect: reads`, which a dry run sends like a probe.
    ///
    /// GET and HEAD have that effect by default, so their author has promised nothing. A dry run reads no secret
    /// parameters, so it cannot send a request that has one.
    fileprivate var isQuery: Bool {
        guard case .request(let request) = self.command, !self.effectClass.isMutating else {
            return false
        }
        let values = request.headers + [request.body].compactMap { $0 }
        return !["GET", "HEAD"].contains(request.method) && values.allSatisfy(\.pieces.isEmpty)
    }
}
