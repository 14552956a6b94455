// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

extension Transcript {
    /// Creates a run on three web servers, the first of which shares its machine with zk1, and the practice cluster.
    static func onFleet(
        _ steps: String,
        head: String = "",
        _ change: (inout RunBinding) -> Void = { _ in }
    ) throws -> Self {
        let targets =
            "targets: { web: { role: web }, first: { nodes: [web1] }, ensemble: { role: zookeeper }, brokers: { role: kafka_broker } }"
        var binding = try Transcript("runbook: job\n\(head)\n\(targets)\nsteps:\n\(steps)\n").binding
        binding.inventory.nodes += (1...3).map {
            Node(name: NodeName("web\($0)"), host: "10.0.2.\($0)", roles: ["web"])
        }
        for index in binding.inventory.nodes.indices {
            binding.inventory.nodes[index].monitor = .tcp(port: "80")
        }
        for index in binding.inventory.nodes.indices
        where ["web1", "zk1"].contains(binding.inventory.nodes[index].name) {
            binding.inventory.nodes[index].machine = "shared"
        }
        binding.inventory.services.append(
            Service(name: "web", commands: ["start": ["web", "start"], "stop": ["web", "stop"]])
        )
        change(&binding)
        return Transcript(binding: binding)
    }

    /// Completes the next takedown as the engine reports it.
    @discardableResult
    mutating func complete() throws -> [String] {
        var report = CommandReport(.exited(status: 0))
        report.servingBefore = []
        return try self.send(.ended(try self.begin().effect, report, at: self.now))
    }

    /// Answers the open probes of the monitors, by which all other nodes serve, and returns what else the run asks for.
    @discardableResult
    mutating func look(down: [NodeName] = [], silent: [NodeName] = []) throws -> [String] {
        let names = self.binding.inventory.nodes.map(\.name).filter { !silent.contains($0) }
        let facts = Dictionary(
            uniqueKeysWithValues: names.flatMap { down.contains($0) ? serving(down: [$0]) : serving($0) }
        )
        var effects: [String] = []
        while self.openLines.contains(where: { $0.hasPrefix("observe") }) {
            effects += try self.observed(facts).filter { !$0.hasPrefix("observe") }
        }
        return effects
    }

    /// Lets time pass with the same answers, until the run asks for something else, pauses or continues.
    @discardableResult
    mutating func keepLooking(down: [NodeName] = [], silent: [NodeName] = []) throws -> [String] {
        let wasPaused = self.machine.pause != nil
        var effects = try self.look(down: down, silent: silent)
        let limit = self.now + .minutes(60)
        while effects.isEmpty, wasPaused == (self.machine.pause != nil) {
            try #require(self.now < limit, "\(self.machine.pause?.text ?? "the run does not go on")")
            effects = try self.wake().filter { !$0.hasPrefix("observe") } + self.look(down: down, silent: silent)
        }
        return effects
    }

    /// Answers probes and completes commands for as long as there are any, and returns the commands.
    @discardableResult
    mutating func work(down: [NodeName] = []) throws -> [String] {
        try self.look(down: down)
        let sent = try self.drain()
        return sent.isEmpty ? [] : try sent + self.work(down: down)
    }

    /// The nodes that the run holds.
    var held: [NodeName] {
        self.machine.leftovers.stopped.map(\.node)
    }
}
