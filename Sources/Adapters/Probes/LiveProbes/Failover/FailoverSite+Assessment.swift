// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
import ProbeKafka
import Probes
import RunPlan
package import RunVocabulary

/// The state of a pair of clusters, for a move from the source to the target.
package struct Assessment: Sendable {
    /// The writes that may be left to copy when a mirror counts as caught up.
    private static let caughtUpPeriod = Milliseconds.seconds(10)

    package let direction: Direction
    /// The holder of the lock.
    package var lock: String?
    /// Whether the holder of the lock has handed over under it, so that clients may be writing to the target.
    package var isHandedOver = false
    /// The cluster that the coordinator names as active.
    package var active: String?
    /// The reasons that the move cannot work, or could leave two writers.
    package var obstacles: [Risk] = []
    package var risks: [Risk] = []
    package var notes: [String] = []
    /// Whether no move has been made, so that the target has never been fenced.
    package var isFirstMove = false
    /// Whether the mirror into the target runs all the time, as it does unless a failover has stopped the other one.
    package var isMirrored = true
    /// The reason that the source takes no writes, or `nil` if nothing shows that.
    package var outage: String?
    package var isSourcePortOpen = true
    /// Whether the source has failed in a way that hides its writes, and has not merely refused Selfheal.
    package var isSourceLost = false
    package var sourceAddresses: [String] = []
    package var targetAddresses: [String] = []
    /// The bootstrap servers of the target's clients.
    package var targetServers = ""
    /// Whether the target shows no recent write of the mirror.
    package var isMirrorSilent = false
    package var isCoordinatorRead = false
    /// The measurement that was just taken, if the source allowed it.
    package var measurement: Measurement?
    /// `nil` if the target cannot be read.
    package var loss: Loss?
    package var consumerLag: Milliseconds?
    package var groupsWithoutCheckpoints: [String] = []
    /// The records of the target that were never copied to the source, if the source took over from it.
    package var uncopied: Uncopied?

    package var isSourceServing: Bool { self.outage == nil }
    var isMeasured: Bool { self.measurement != nil && self.loss?.isComplete == true && self.isCoordinatorRead }

    package var isCaughtUp: Bool {
        // A mirror that has just been started has written no offset sync yet.
        let hasBegun = self.loss?.missing == 0 || self.measurement?.syncTopic != nil
        return self.isMeasured && hasBegun && self.loss?.isWithinWrites(of: Self.caughtUpPeriod) == true
    }
}

extension FailoverSite {
    /// Returns the cluster that the coordinator names as active.
    package func active() async throws(FailoverProblem) -> String? {
        try await self.coordinator.datacenter(in: "active")
    }

    package func lockHolder() async throws(FailoverProblem) -> String? {
        try await self.coordinator.read("lock")?.value.printable
    }

    /// Whether the mirror in this direction runs all the time; see ``Assessment/isMirrored``.
    package func isMirrored(_ direction: Direction) async -> Bool {
        (try? await self.coordinator.handover(to: direction.source))?.isMirrored
            ?? (direction.source == self.settings.primary)
    }

    /// Checks a move; `isReturn` if it is planned, and so relies on what the target has kept.
    package func assess(_ direction: Direction, isReturn: Bool) async -> Assessment {
        var found = Assessment(direction: direction)
        found.sourceAddresses = self.clientAddresses(of: direction.source, ports: nil)
        found.targetAddresses = self.clientAddresses(of: direction.target, ports: nil)
        found.targetServers = (try? self.bootstrapServers(of: direction.target)) ?? ""
        let handover = await self.readCoordinator(into: &found)
        let absent = await self.context.absentApprovers()
        if !absent.isEmpty {
            let remedy = "Give them a unix_user, a token, a certificate, an OIDC subject or a Slack id under 'people'."
            found.risks.append(Risk(.approvers, absent, "Approvers who cannot sign in: \(absent.shortList). \(remedy)"))
        }
        if found.lock == nil, let named = try? await self.coordinator.datacenter(in: "producers"),
            named != found.active ?? direction.source
        {
            let text = "The key 'producers' names \(named), which is not active. Both clusters may be getting writes."
            found.risks.append(Risk(.coordinator, [named], text))
        }
        let source = await self.reachSource(into: &found)
        do throws(FailoverProblem) {
            let target = try await self.connect(to: direction.target)
            try await self.explaining("\(direction.target) cannot be read") {
                try await self.compare(source, target, since: handover, into: &found)
                if isReturn {
                    guard let source else {
                        throw FailoverProblem(
                            "\(direction.source) cannot be measured: \(found.outage ?? "the login is refused, or a quota delays the requests")"
                        )
                    }
                    let ports = try? await target.clientPorts()
                    self.context.listeners.add(ports, of: direction.target)
                    found.targetAddresses = self.clientAddresses(of: direction.target, ports: ports)
                    try await self.checkReturn(source, target, since: handover, into: &found)
                }
            }
        } catch {
            found.obstacles.append(Risk(.target, [], "\(error.message)."))
        }
        return found
    }

    /// Returns a connection to the source, if it can be measured.
    private func reachSource(into found: inout Assessment) async -> MirroredCluster? {
        let name = found.direction.source
        do throws(FailoverProblem) {
            let source = try await self.connect(to: name)
            guard let (reason, isReadable) = await source.outage(found.direction) else {
                return source
            }
            (found.outage, found.isSourceLost) = (reason, !isReadable)
            found.risks.append(Risk(.unmeasured, [], "\(name) refuses writes: \(reason)."))
            return isReadable ? source : nil
        } catch {
            switch error.cause?.reason {
            case .login, .throttled: break
            case .connection(.reset), .connection(.endedEarly): found.outage = error.message
            case .connection:
                (found.outage, found.isSourceLost) = (error.message, true)
                found.isSourcePortOpen = error.cause?.action != "connect"
            default: found.outage = error.message
            }
            if found.isSourcePortOpen {
                let cause = error.cause?.description ?? error.message
                found.risks.append(
                    Risk(.unmeasured, [], "\(name) cannot be measured, although its port is open: \(cause).")
                )
            }
            return nil
        }
    }

    /// Writes a canary record to the target, and returns the risk if that fails.
    package func testWrites(to cluster: String) async -> Risk? {
        guard let broker = try? self.brokers(of: cluster).first else {
            return nil
        }
        let result = await self.runner.writeCanary(
            to: KafkaCanary.defaultTopic,
            expectsRefusal: false,
            on: broker,
            in: self.inventory
        )
        return result.isOK
            ? nil
            : Risk(.canary, [], "A canary record cannot be written to \(cluster) and read back: \(result.problem).")
    }

    /// Returns the source's handover.
    private func readCoordinator(into found: inout Assessment) async -> Handover? {
        do throws(FailoverProblem) {
            let entry = try await (self.waitsForCoordinator ? self.patient : self).coordinator.read("lock")
            found.lock = entry?.value.printable
            found.active = try await self.active()
            if let entry {
                let handover = try await self.coordinator.handover(to: found.direction.target)
                found.isHandedOver = handover?.token == entry.index
            }
            if let obstacle = try await self.coordinatorObstacle(in: found) {
                found.obstacles.append(obstacle)
            }
            let handover = try await self.coordinator.handover(to: found.direction.source)
            let isPrimary = found.direction.source == self.settings.primary
            found.isFirstMove = isPrimary && handover == nil && found.active == nil
            (found.isMirrored, found.isCoordinatorRead) = (handover?.isMirrored ?? isPrimary, true)
            return handover
        } catch {
            found.obstacles.append(Risk(.coordinator, [], "\(error.message)."))
            return nil
        }
    }

    private func coordinatorObstacle(in found: Assessment) async throws(FailoverProblem) -> Risk? {
        let source = found.direction.source
        if let lock = found.lock {
            let text =
                "The failover lock is held by \(lock). If that run waits for an approval, deny or cancel it. "
                + "If it has ended, retry it or its last retry; if it cannot "
                + "continue, run 'selfheal failover unlock --holder \(lock)'."
            return lock == self.context.holder ? nil : Risk(.coordinator, [lock], text)
        }
        if let active = found.active, active != source {
            let text = "\(source) is not the active datacenter; the coordinator names \(active)."
            return Risk(.coordinator, [active], text)
        }
        let text = "The run that this one retries no longer has the lock, so its steps do not count. Start a new run."
        return self.context.inheritsLock ? Risk(.coordinator, [], text) : nil
    }

    private func compare(
        _ source: MirroredCluster?,
        _ target: MirroredCluster,
        since handover: Handover?,
        into found: inout Assessment
    ) async throws {
        let (direction, start) = (found.direction, self.now)
        let isOpened = found.isHandedOver || found.active == direction.target
        let passive: PassiveCluster =
            !found.isCoordinatorRead
            ? .unknown : isOpened ? .opened : found.isMirrored || found.lock != nil ? .mirrored : .idle
        let (state, stored, live) = try await self.observe(
            source,
            target,
            direction,
            since: handover,
            isInterrupted: found.lock != nil || !found.isSourceServing,
            passive: passive
        )
        found.measurement = live
        found.sourceAddresses = self.clientAddresses(of: direction.source, ports: (live ?? stored)?.listeners)
        self.context.listeners.add((live ?? stored)?.listeners, of: direction.source)
        var readiness = Readiness(direction, state, live ?? stored, at: self.now)
        readiness.expectsCopying = (found.isMirrored || found.lock != nil) && !found.isHandedOver
        found.risks += readiness.risks
        if found.isHandedOver {
            // A move that stopped halfway may have opened the target, so the mirror into it must stay off.
            found.risks += (try? await self.inspect(after: direction, findsUncopied: false).risks) ?? []
        }
        if found.lock != nil, found.risks.contains(where: { $0.kind == .passiveWrites }),
            try await self.coordinator.handover(to: direction.target)?.at ?? start > start
        {
            found.risks.removeAll { $0.kind == .passiveWrites }
        }
        found.notes += readiness.notes
        if (live ?? stored)?.listeners == nil, live == nil {
            found.notes.append(
                "The listeners of \(direction.source) are unknown, so the firewall fences only \(found.sourceAddresses.shortList)."
            )
        }
        found.groupsWithoutCheckpoints = readiness.groupsWithoutCheckpoints
        found.consumerLag = state.consumerLag
        if state.isMirrorSilent(at: self.now, self.settings) {
            found.isMirrorSilent = (try? await target.hasCopies(within: self.settings.staleAfter, direction)) == false
        }
        found.loss = Loss(live ?? stored, isLive: live != nil, state, found.direction, at: self.now)
    }

    /// The writers that the target may have.
    enum PassiveCluster {
        case mirrored, idle
        /// A move has opened it to clients.
        case opened
        /// The coordinator cannot be read.
        case unknown
    }

    /// Reads the target, and measures the source if that is possible.
    func observe(
        _ source: MirroredCluster?,
        _ target: MirroredCluster,
        _ direction: Direction,
        since handover: Handover?,
        isInterrupted: Bool,
        passive: PassiveCluster
    ) async throws -> (state: TargetState, stored: Measurement?, live: Measurement?) {
        // A measurement from before the source's handover describes its previous turn.
        let stored = await self.lastMeasurement(of: direction.source, isNeeded: source == nil).flatMap {
            $0.at > handover?.at ?? .init(milliseconds: 0) ? $0 : nil
        }
        var (comparison, problem): (Comparison?, KafkaProblem?) = (nil, nil)
        do throws(KafkaProblem) {
            if let source {
                comparison = try await Comparison(
                    source,
                    with: target,
                    direction,
                    after: stored,
                    sourceHandover: handover,
                    at: self.now
                )
            }
        } catch {
            problem = error
        }
        var state = try await target.state(asTargetOf: direction)
        let consuming = try? await source?.groupsWithMembers()
        let lastSeen = (stored?.groups ?? [:]).filter { $0.value.hasMembers != false }.keys
        await target.addGroups(to: &state, direction, consuming: consuming ?? Set(lastSeen))
        var live: Measurement?
        do throws(KafkaProblem) {
            if let comparison {
                var measurement = try await comparison.measure(against: state, isInterrupted: isInterrupted)
                switch passive {
                case .mirrored, .idle:
                    await comparison.addPassiveTopics(to: &measurement, state, isCopying: passive == .mirrored)
                case .unknown:
                    for (name, topic) in stored?.topics ?? [:] { measurement.topics[name]?.passive = topic.passive }
                case .opened: break
                }
                live = measurement
            }
        } catch {
            problem = error
        }
        state.unknown += problem.map { ["the records of \(direction.source) (\($0))"] } ?? []
        await self.addConnectors(into: direction.target, to: &state)
        return (state, stored, live)
    }
}
