// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LiveProbes
import MonitorProbes
import RunActions
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization
import SystemIO

/// Completes the commands of services with what their manager knows, checks their results, and passes all others on.
final class ServiceCommands: ActionStage {
    /// The configured service that an action controls.
    struct Subject {
        let service: Service
        var verb: ServiceVerb
        let node: Node

        /// `nil` if the configuration has its own command for the verb.
        var driver: ServiceDriver? { self.service.driver(for: self.verb) }
    }

    /// The time for one reading of the state or the log.
    private static let readingTime = Duration.seconds(10)

    private let binding: RunBinding
    private let probes: LiveProbeRunner
    let clock: any WallClock
    /// The service commands in progress, and whether each was asked to stop.
    private let cancellations = Mutex<[EffectID: Bool]>([:])

    private var inventory: Inventory { self.binding.inventory }

    init(binding: RunBinding, probes: LiveProbeRunner, clock: any WallClock) {
        self.binding = binding
        self.probes = probes
        self.clock = clock
    }

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        let act = call.act
        guard let subject = self.subject(of: act) else {
            return await self.send(call, as: nil, next: next)
        }
        self.cancellations.withLock { $0[act.effect] = false }
        defer { self.cancellations.withLock { $0[act.effect] = nil } }
        var sent = subject
        if call.maySend, await self.needsRestart(toStart: subject) {
            // The guard rails have admitted a start, which must take nothing down.
            let dependents = await DependentUnits(binding: self.binding, probes: self.probes)
                .nodes(dependingOn: subject.service.unit.map { [$0] } ?? [], on: subject.node.name)
            guard dependents.isEmpty else {
                let reason =
                    "the unit of '\(subject.service.name)' is active without a process; use 'do: restart', which "
                    + "systemd passes on to \(dependents.abbreviatedList)"
                return CommandReport(.notSent(reason: reason))
            }
            sent.verb = .restart
        }
        guard call.isInquiry || !self.isCancelled(act.effect) else {
            return CommandReport(.notSent(reason: "it was stopped first"))
        }
        let deadline = self.clock.now + act.timeout
        let report = await self.send(call, as: sent, next: next)
        return report.ending == .exited(status: 0)
            ? await self.checking(report, of: act, on: subject, by: deadline) : report
    }

    func stop(_ effect: EffectID) -> EffectID {
        self.cancellations.withLock { $0[effect]? = true }
        return effect
    }

    func isCancelled(_ effect: EffectID) -> Bool {
        self.cancellations.withLock { $0[effect] == true }
    }

    func subject(of act: Action) -> Subject? {
        // Several verbs can have the same command.
        let matches = act.services(in: self.inventory)
        guard let node = act.target.flatMap({ self.inventory[$0] }),
            let (name, verb) = matches.first(where: { $0.verb.effect == act.effectClass })
                ?? (Self.manager(of: act) == nil ? nil : matches.first),
            self.inventory.pod(running: name, on: node) == nil, let service = self.inventory.service(name, on: node)
        else {
            return nil
        }
        return Subject(service: service, verb: verb, node: node)
    }

    static func manager(of act: Action) -> ServiceDriver? {
        if case .arguments(let words) = act.command, act.effectClass.isMutating {
            ServiceDriver(command: words)
        } else {
            nil
        }
    }

    func reader(_ subject: Subject) -> ServiceReader {
        ServiceReader(
            subject.service,
            on: subject.node,
            in: self.inventory,
            runner: self.probes,
            deadline: .now + Self.readingTime
        )
    }

    /// Returns whether the node's monitors show the service serving; `nil` if they have no result or watch another service.
    func isServing(_ subject: Subject) async -> Bool? {
        let (node, name) = (subject.node, subject.service.name)
        guard !node.allMonitors.isEmpty,
            self.inventory.ownServices(of: node).contains(name)
                || self.inventory.possibleServices(of: node).allSatisfy({ $0.name == name }),
            case .bool(let isServing)? = await self.probes.observe([node.name], in: self.inventory).first?.facts[
                "serving"
            ]
        else {
            return nil
        }
        return isServing
    }

    /// Reads a service that should be running.
    ///
    /// An active unit without a process may have no daemon, or one that has left it, so only a monitor can show it down.
    func reading(ofStarted subject: Subject) async -> ServiceReading {
        var reading = await self.reader(subject).reading()
        if reading.isRunning == false, reading.unit?.isActiveWithoutProcess == true,
            await self.isServing(subject) != false
        {
            reading.isRunning = nil
        }
        return reading
    }

    /// Whether a monitor or the status command shows the service down while systemd would ignore its start.
    private func needsRestart(toStart subject: Subject) async -> Bool {
        guard subject.verb == .start, subject.driver != nil, subject.service.driver(for: .restart) != nil,
            await self.reader(subject).unit()?.isActiveWithoutProcess == true,
            await self.reading(ofStarted: subject).isRunning == false
        else {
            return false
        }
        return await self.isServing(subject) != true
    }

    private func send(_ call: ActionCall, as subject: Subject?, next: Next) async -> CommandReport {
        var completed = call
        if call.maySend, case .arguments(var words) = call.act.command {
            words = subject.map { Self.completing(words, of: call.act, for: $0) } ?? words
            if case .container? = Self.manager(of: call.act) {
                words = ["sh", "-c", ServiceScripts.detach, "service"] + words
            }
            completed.act.command = .arguments(words)
        }
        return await self.explaining(next(completed), of: call.act)
    }

    private static func completing(_ command: [String], of act: Action, for subject: Subject) -> [String] {
        let (service, verb) = (subject.service, subject.verb)
        let (prefix, seconds) = (
            service.prefix(for: verb, on: subject.node), ServiceScripts.stopSeconds(within: act.timeout)
        )
        switch subject.driver {
        case let driver? where verb == .status: return driver.statusWrapper + command
        case .systemd(let unit)?:
            let words =
                ["sh", "-c", ServiceScripts.send, "service", verb.rawValue, unit, seconds] + prefix + ["systemctl"]
            let prefersRoot =
                service.privilege(for: verb, on: subject.node) == .sudoIfAllowed && act.setting.become == nil
            return prefersRoot ? ["sh", "-c", ServiceScripts.preferRoot, "service"] + words : words
        case .container(let engine, let name)? where verb.effect.takesDown:
            return ["sh", "-c", ServiceScripts.stopContainer, "service", verb.rawValue, name, seconds] + prefix + [
                engine.rawValue
            ]
        case .container?, nil: return command
        }
    }
}
