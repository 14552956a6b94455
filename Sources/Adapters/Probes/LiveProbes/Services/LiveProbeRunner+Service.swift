// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The `service` probe, and the Kafka probe's query `process`.
extension LiveProbeRunner {
    func askService(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        guard let node else {
            return .failed(.unconfigured, "the probe needs a target")
        }
        guard let name = call["name"] ?? inventory.ownServices(of: node).first else {
            return .failed(.unconfigured, "no role of \(node.name) has a service; give the probe a 'name'")
        }
        guard inventory.pod(running: name, on: node) == nil else {
            return .failed(.unconfigured, "the service '\(name)' is a pod; use the probe 'kubernetes'")
        }
        var service = inventory.service(name, on: node)
        // A runbook passes NAME.service as its default, which must not hide a container or a status command.
        if let unit = call["unit"], !unit.isEmpty, !unit.hasPrefix("-"),
            unit != "\(name).service" || service?.commands[ServiceVerb.status.rawValue] == nil
        {
            service = Service(name: name, driver: .systemd(unit: unit))
        }
        guard let service else {
            return .failed(.unconfigured, "\(node.name) has no service '\(name)'; define it under 'services'")
        }
        let start = ContinuousClock.now
        let reader = ServiceReader(service, on: node, in: inventory, runner: self, deadline: start + timeout.duration)
        let reading = await reader.reading()
        var facts = Self.facts(of: reading, text: await reader.text(of: reading))
        facts["last_exit"] = await reader.lastExit(before: reading).map { .string($0) }
        if call["rights"] == "true" {
            do {
                let rights = try await reader.rights(given: reading)
                facts["answered"] = .bool(true)
                facts["controllable"] = reading.state == .missing ? .bool(false) : rights.isGranted.map { .bool($0) }
                facts["sudoers"] = .string(rights.sudoers)
                facts["problem"] = rights.problem.isEmpty ? facts["problem"] : .string(rights.problem)
            } catch {
                facts["problem"] = .string(error.problem)
            }
        }
        facts["latency"] = facts["answered"].map { _ in .span(Milliseconds(ContinuousClock.now - start)) }
        return facts
    }

    private static func facts(of reading: ServiceReading, text: String) -> [String: Fact] {
        let facts: [String: Fact?] = [
            "answered": reading.failure == nil ? .bool(true) : nil,
            "state": reading.state.map { .string($0.rawValue) },
            "running": reading.isRunning.map { .bool($0) },
            "uptime": reading.uptime.map { .span($0) },
            "restarts": reading.restarts.map { .int($0) },
            "cause": reading.isRunning.map { .string($0 ? "" : text) },
            "problem": .string(reading.state == nil || reading.state == .missing ? text : ""),
        ]
        var known = facts.compactMapValues { $0 }
        known.setFailure(reading.failure)
        return known
    }

    /// Distinguishes a Kafka server that has exited from one that has not opened its port yet.
    func process(
        of node: Node,
        in inventory: Inventory,
        by deadline: ContinuousClock.Instant
    ) async -> (hasExited: Bool?, problem: String?) {
        let name = (node.has(.kafkaBroker) ? RoleTraits.kafkaBroker : RoleTraits.kraftController).service ?? ""
        guard inventory.pod(running: name, on: node) == nil, let service = inventory.service(name, on: node),
            service.commands[ServiceVerb.status.rawValue] != nil
        else {
            return (nil, "the service '\(name)' has no status command, so 'exited' is unknown")
        }
        let reader = ServiceReader(service, on: node, in: inventory, runner: self, deadline: deadline)
        let reading = await reader.reading()
        return (reading.hasExited, await reader.text(of: reading))
    }

    static func failure(_ facts: [String: Fact]) -> String {
        guard case .int(let status) = facts["exit_status"], case .string(let errors) = facts["stderr"] else {
            return if case .string(let problem) = facts["problem"] { problem } else { "no answer" }
        }
        return ServiceReader.Reply(status: status, output: "", errors: errors).failure
    }
}
