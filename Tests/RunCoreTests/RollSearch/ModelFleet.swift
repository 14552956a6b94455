// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Runs a binding on model hosts in virtual time, and records what those hosts see.
struct ModelFleet {
    enum Fault: Equatable {
        case neverReturns
        case diesLater(Milliseconds)
        case takesNeighbour
    }

    struct Server {
        var outages: [Range<Instant>] = []
        var isDrained = false
        /// The time from which a fault keeps it down.
        var lostAt: Instant?
    }

    struct Command {
        let verb: String
        let node: NodeName
        let at: Instant
        let wasServing: Bool
    }

    private enum Pending {
        case event(RunEvent)
        case send(Action)
        case crash
    }

    private static let never = Instant(milliseconds: 1 << 50)
    static let latency = Milliseconds(20)

    var faults: [NodeName: Fault] = [:]
    /// The commands that fail, such as `undrain web1`.
    var failing: Set<String> = []
    var startTime = Milliseconds.seconds(4)
    /// Whether a drained server fails its health check.
    var drainFailsHealth = false
    /// The time at which the engine is killed, to be replaced half a minute later.
    var crashAt: Instant?
    var processes: [NodeName: Server] = [:]
    private(set) var commands: [Command] = []
    private(set) var probeCount = 0
    private(set) var hasAsked = false
    private(set) var notices: [Notice] = []
    private(set) var now = Instant(milliseconds: 0)
    private(set) var machine: RunMachine
    private var queue: [(at: Instant, what: Pending)] = []
    private var receipts: [EffectID: CommandReport] = [:]
    private var journal: [RunEvent] = []

    init(_ binding: RunBinding) {
        self.machine = RunMachine(binding: binding)
    }

    func isUp(_ node: NodeName, at moment: Instant) -> Bool {
        let process = self.processes[node, default: Server()]
        return !process.outages.contains { $0.contains(moment) } && moment < process.lostAt ?? Self.never
    }

    func nodes(given verb: String) -> [NodeName] {
        self.commands.filter { $0.verb == verb }.map(\.node)
    }

    private func serves(_ node: NodeName) -> Bool {
        self.isUp(node, at: self.now) && !(self.drainFailsHealth && self.processes[node]?.isDrained == true)
    }

    /// Drives the run until it ends or has waited for a day.
    ///
    /// No operator answers it.
    mutating func run() throws {
        self.queue = self.crashAt.map { [($0, .crash)] } ?? []
        try self.handle(.started(at: self.now))
        while self.machine.outcome == nil, self.now.milliseconds < 86_400_000 {
            let wake = self.machine.wakeAt ?? Self.never
            guard let next = self.queue.indices.min(by: { self.queue[$0].at < self.queue[$1].at }),
                self.queue[next].at <= wake
            else {
                self.now = max(self.now, wake)
                try self.handle(.clockReached(at: self.now))
                continue
            }
            self.now = self.queue[next].at
            switch self.queue.remove(at: next).what {
            case .event(let event): try self.handle(event)
            case .send(let act): try self.send(act)
            case .crash:
                (self.queue, self.machine) = ([], RunMachine(binding: self.machine.binding))
                for event in self.journal {
                    _ = try self.machine.handle(RunEvent(event.record))
                }
                self.now = self.now + .seconds(30)
                try self.handle(.resumed(at: self.now))
            }
        }
    }

    private mutating func post(_ event: RunEvent) {
        self.queue.append((event.moment, .event(event)))
    }

    private mutating func handle(_ event: RunEvent) throws {
        self.journal.append(event)
        let soon = self.now + Self.latency
        for effect in try self.machine.handle(event) {
            switch effect {
            case .observe(let request, let nodes):
                self.probeCount += nodes.count
                self.post(
                    .observed(
                        request,
                        reports: nodes.map { ProbeReport(target: $0, facts: ["serving": .bool(self.serves($0))]) },
                        at: soon
                    )
                )
            case .probe(let request, let order):
                let reports = order.targets.map {
                    ProbeReport(
                        target: $0,
                        facts: ["open": .bool(order.question == .tcp(port: "22") || self.isUp($0, at: self.now))]
                    )
                }
                self.post(.probed(request, reports: reports, at: soon))
            case .act(let act): self.queue.append((self.now, .send(act)))
            case .inquire(let act): self.receipts[act.effect].map { self.post(.ended(act.effect, $0, at: soon)) }
            case .notify(let notice):
                self.notices.append(notice)
                self.post(.notified(notice.id, deliveries: [], at: soon))
            case .note(.paused): self.hasAsked = true
            default: break
            }
        }
    }

    private mutating func send(_ act: Action) throws {
        guard case .arguments(let words) = act.command, let node = act.target ?? act.subjects.first else {
            return
        }
        try self.handle(.began(act.effect, at: self.now))
        let verb = words[words[0] == "systemctl" ? 1 : 0]
        let neighbour = NodeName(node.text.replacing("web", with: "side"))
        self.commands.append(Command(verb: verb, node: node, at: self.now, wasServing: self.serves(node)))
        let fails = self.failing.contains("\(verb) \(node)")
        var report = CommandReport(.exited(status: fails ? 1 : 0))
        if self.machine.binding.follows(.leavesProbesToEngine), act.effectClass.takesDown {
            report.servingBefore = (act.affectsMachine ? [node, neighbour] : [node]).filter(self.serves)
        }
        if !fails {
            self.apply(verb, to: node, beside: neighbour)
        }
        self.receipts[act.effect] = report
        self.post(.ended(act.effect, report, at: self.now + .seconds(verb == "install" ? 25 : 1)))
    }

    private mutating func apply(_ verb: String, to node: NodeName, beside neighbour: NodeName) {
        var process = self.processes[node, default: Server()]
        // A script and a reboot return before the old process has gone.
        let from = self.now + .seconds(["bounce", "reboot"].contains(verb) ? 3 : 0)
        let back = from + self.startTime
        switch verb {
        case "drain", "undrain": process.isDrained = verb == "drain"
        case "stop": process.outages.append(from..<Self.never)
        case "start": process.outages = process.outages.map { $0.lowerBound..<min($0.upperBound, back) }
        case "restart", "bounce", "reboot": process.outages.append(from..<back)
        default: break
        }
        if verb == "reboot" {
            self.processes[neighbour, default: Server()].outages.append(from..<back + .seconds(2))
        }
        let restarts = ["restart", "bounce", "reboot"].contains(verb)
        switch self.faults[node] {
        case .neverReturns where restarts || verb == "start": process.lostAt = from
        case .diesLater(let life) where restarts || verb == "start": process.lostAt = back + life
        case .takesNeighbour where restarts || verb == "stop":
            self.processes[neighbour, default: Server()].lostAt = from
        default: break
        }
        self.processes[node] = process
    }
}
