// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover
import ProbeKafka
import RunPlan
import RunVocabulary

/// The adapters of the `failover` and `takeover` probes.
extension LiveProbeRunner {
    func askPair(_ call: ProbeCall<String>, in inventory: Inventory, _ timeout: Milliseconds) async -> [String: Fact] {
        guard !call.measuresWrites || self.failover?.measuresFences == true else {
            return ProbeDescriptor.writes()
        }
        let start = ContinuousClock.now
        do throws(FailoverProblem) {
            // The rest of the time is for the coordinator and Connect.
            var site = try FailoverSite(self, in: inventory, timeout: Milliseconds(timeout.count * 3 / 4))
            site.waitsForCoordinator = timeout >= .minutes(1)
            let direction = Direction(from: call[required: "source"], to: call[required: "target"], site.settings)
            var facts: [String: Fact]
            if call.descriptor == .takeover {
                facts = try await site.takeover(direction)
            } else if call.measuresWrites {
                facts = await site.writes(to: direction.source)
            } else if call.readsAddresses {
                facts = try await site.addresses(direction)
            } else {
                let isPlanned = call["purpose"] == "failback"
                let question = MoveQuestion(
                    found: await site.assess(direction, isReturn: isPlanned),
                    isPlanned: isPlanned,
                    hasTestClient: inventory.nodes.contains { $0.roles.contains("test_client") }
                )
                facts = Self.facts(of: question, for: site.context, call)
            }
            facts["answered"] = .bool(true)
            facts["problem"] = .string("")
            facts["latency"] = .span(Milliseconds(ContinuousClock.now - start))
            return facts
        } catch {
            return ["problem": .string(error.message)]
        }
    }

    private static func facts(
        of question: MoveQuestion,
        for context: FailoverContext,
        _ call: ProbeCall<String>
    ) -> [String: Fact] {
        let found = question.found
        let approvedLoss = call["approved_loss"].flatMap { Int64($0) }.flatMap { $0 < 0 ? nil : $0 }
        let active = found.active ?? found.direction.source
        var facts: [String: Fact] = [
            "source_serving": .bool(found.isSourceServing),
            "source_port_open": .bool(found.isSourcePortOpen),
            "first_move": .bool(found.isFirstMove),
            "mirrored": .bool(found.isMirrored),
            "source_addresses": .strings(found.sourceAddresses),
            "target_addresses": .strings(found.targetAddresses),
            "handed_over": .bool(found.isHandedOver && found.lock == context.holder),
            "obstacles": .strings(found.obstacles.map(\.text)),
            "risks": .strings(question.risks),
            "site_risks": .strings(question.siteRisks),
            "notes": .strings(question.notes),
            "situation": .string(question.situation),
            "client_risks": .string(question.clientRisks),
            "target_servers": .string(found.targetServers),
            "source_passive": .bool(found.lock == nil && found.isCoordinatorRead && active != found.direction.source),
            "mirror_silent": .bool(found.isMirrorSilent),
        ]
        if context.inheritsLock, !found.isCoordinatorRead {
            // A retry that took this for false could roll back a target that is open.
            facts["handed_over"] = nil
        }
        guard let loss = found.loss else {
            return facts
        }
        facts["loss"] = .string(loss.text)
        facts["skips"] = .strings(loss.skips.lines(withBounds: false))
        facts["findings"] = .string(question.findings(loss))
        facts["skip_allowance"] = .string(loss.skips.allowance)
        facts["skips_covered"] = .bool(loss.skips.isCovered(by: call["approved_skips"] ?? ""))
        facts["missing_records"] = loss.missing.map { .int($0) }
        facts["estimated_records"] = loss.estimated.map { .int($0) }
        // Without the consumers' lag, it is unknown whether they must move in stages.
        facts["tolerated"] = .bool(loss.isTolerated && found.consumerLag != nil)
        facts["allowance"] = .int(loss.allowance ?? -1)
        facts["covered"] = .bool(loss.isCovered(by: approvedLoss, skips: call["approved_skips"]))
        facts["measured"] = .bool(
            found.isMeasured && found.measurement?.groupProblem == nil && found.consumerLag != nil
        )
        facts["caught_up"] = .bool(found.isCaughtUp)
        facts["groups_without_checkpoint"] = .strings(found.groupsWithoutCheckpoints)
        facts["consumer_lag_seconds"] = found.consumerLag.map { .int(($0.count + 999) / 1_000) }
        return facts
    }
}

extension FailoverSite {
    fileprivate func takeover(_ direction: Direction) async throws(FailoverProblem) -> [String: Fact] {
        guard let handover = try await self.coordinator.handover(to: direction.target) else {
            throw FailoverProblem("the coordinator has no record of a handover to \(direction.target)")
        }
        let target = try await self.connect(to: direction.target)
        return try await self.explaining("\(direction.target) cannot be read") {
            let takeover = try await target.takeover(since: handover, target.state(asTargetOf: direction))
            let revived = try await self.revivedMirror(into: target, direction, since: handover)
            var written: Set<String> = []
            if handover.isSourceFinal == true, let contents = handover.source {
                written = (try? await self.connect(to: direction.source).topicsWritten(since: contents)) ?? []
            }
            let risks = [revived, written.isEmpty ? nil : .passiveWrites(to: written, direction.reversed)].compactMap {
                $0?.text
            }
            return [
                "resumed": .bool(takeover.hasResumed && written.isEmpty), "mirror_running": .bool(revived != nil),
                "applications": .string(([takeover.text] + risks).joined(separator: "\n")),
            ]
        }
    }
}
