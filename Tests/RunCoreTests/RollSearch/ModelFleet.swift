// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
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

    /// Something that happens beside the run.
    enum Incident {
        /// The engine is killed, and replaced half a minute later.
        case crash
        /// A supervisor or a colleague starts and unfences the node.
        case starts(NodeName)
        case dies(NodeName)
        case pause
        case resume(Continuation.Kind)
        case cancel
        case undo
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
        case incident(Incident)
    }

    static let never = Instant(milliseconds: 1 << 50)
    static let latency = Milliseconds(20)

    var faults: [NodeName: Fault] = [:]
    /// The commands that fail, such as `undrain web1`.
    var failing: Set<String> = []
    var startTime = Milliseconds.seconds(4)
    /// Whether a drained server fails its health check.
    var drainFailsHealth = false
    var crashAt: Instant?
    /// The incidents by their time since the start of the run.
    var incidents: [(after: Milliseconds, what: Incident)] = []
    /// The incidents that happen one minute into an approval, which takes two.
    var duringApproval: [Incident] = []
    /// Whether an operator resumes each pause after a minute.
    var agrees = false
    /// The engine's part before a command is sent and after each event.
    var engine: (any ModelEngine)?
    var processes: [NodeName: Server] = [:]
    private(set) var commands: [Command] = []
    private(set) var probeCount = 0
    private(set) var pauses: [(text: String, at: Instant)] = []
    private(set) var notes: [RunNote] = []
    private(set) var notices: [Notice] = []
    private(set) var now = Instant(milliseconds: 0)
    private(set) var machine: RunMachine
    private(set) var journal: [RunEvent] = []
    /// The hosts right after each command.
    private(set) var states: [(command: Command, hosts: [NodeName: Server])] = []
    private var queue: [(at: Instant, what: Pending)] = []
    private var receipts: [EffectID: CommandReport] = [:]

    /// Whether the run checks its nodes; a search without that must find faults.
    private let hasObligations: Bool

    init(_ binding: RunBinding, hasObligations: Bool = true) {
        self.hasObligations = hasObligations
        self.machine = RunMachine(binding: binding, hasObligations: hasObligations)
    }

    var hasAsked: Bool { !self.pauses.isEmpty }

    func nodes(given verb: String) -> [NodeName] {
        self.commands.filter { $0.verb == verb }.map(\.node)
    }

    /// Returns another run on the same hosts, ten minutes after this one and without its failures.
    func followed(by binding: RunBinding) -> ModelFleet {
        var next = ModelFleet(binding)
        (next.processes, next.now, next.engine) = (self.processes, self.now + .minutes(10), self.engine)
        (next.startTime, next.drainFailsHealth, next.agrees) = (self.startTime, self.drainFailsHealth, self.agrees)
        return next
    }

    /// Drives the run until it ends or has waited for some hours.
    mutating func run() throws {
        let limit = self.now + .minutes(600)
        self.queue = self.crashAt.map { [($0, .incident(.crash))] } ?? []
        self.queue += self.incidents.map { (self.now + $0.after, .incident($0.what)) }
        try self.handle(.started(at: self.now))
        while self.machine.outcome == nil, self.now < limit {
            let wake = self.machine.wakeAt ?? Self.never
            guard let next = self.queue.indices.min(by: { self.queue[$0].at < self.queue[$1].at }),
                self.queue[next].at <= wake
            else {
                self.now = max(self.now, wake)
                try self.handle(.clockReached(at: self.now))
                continue
            }
            self.now = max(self.now, self.queue[next].at)
            switch self.queue.remove(at: next).what {
            case .event(let event): try self.handle(event)
            case .send(let act): try self.send(act)
            case .incident(let incident): try self.undergo(incident)
            }
        }
    }

    private mutating func undergo(_ incident: Incident) throws {
        switch incident {
        case .crash:
            self.queue.removeAll { if case .incident = $0.what { false } else { true } }
            self.machine = RunMachine(binding: self.machine.binding, hasObligations: self.hasObligations)
            for event in self.journal {
                _ = try self.machine.handle(RunEvent(event.record))
            }
            self.now = self.now + .seconds(30)
            try self.handle(.resumed(at: self.now))
        case .starts(let node): self.processes[node, default: Server()].revive(at: self.now)
        case .dies(let node): self.processes[node, default: Server()].lostAt = self.now
        case .pause: try self.handle(.pauseRequested(Pause(.request, by: "lin", reason: ""), at: self.now))
        case .resume(let kind): try self.handle(.continued(Continuation(kind, by: "lin"), at: self.now))
        case .cancel: try self.handle(.cancelRequested(by: "lin", because: "", at: self.now))
        case .undo: try self.handle(.undoRequested(by: "lin", because: "", at: self.now))
        }
    }

    private mutating func post(_ event: RunEvent) {
        self.queue.append((event.moment, .event(event)))
    }

    private mutating func handle(_ event: RunEvent) throws {
        self.journal.append(event)
        let soon = self.now + Self.latency
        let effects = try self.machine.handle(event)
        self.engine?.follow(event, causing: effects, of: self.machine.binding)
        for effect in effects {
            switch effect {
            case .observe(let request, let nodes):
                self.probeCount += nodes.count
                let reports = nodes.map { self.monitor($0) }
                self.post(.observed(request, reports: reports, at: soon))
            case .probe(let request, let order):
                self.post(.probed(request, reports: order.targets.map { self.probe($0, order.question) }, at: soon))
            case .act(let act): self.queue.append((self.now, .send(act)))
            case .inquire(let act): self.receipts[act.effect].map { self.post(.ended(act.effect, $0, at: soon)) }
            case .openGate(let gate):
                let vote = Vote(person: "lin", roles: ["sre"], decision: .granted, digest: gate.digest, comment: "")
                self.post(.voted(gate.step, vote, at: self.now + .minutes(2)))
                self.queue += self.duringApproval.map { (self.now + .minutes(1), .incident($0)) }
                self.duringApproval = []
            case .notify(let notice):
                self.notices.append(notice)
                self.post(.notified(notice.id, deliveries: [], at: soon))
            case .note(let note): self.take(note)
            case .stop, .closeGate, .finish: break
            }
        }
    }

    private mutating func take(_ note: RunNote) {
        self.notes.append(note)
        if case .paused(let report) = note, report.occasion == .began {
            self.pauses.append((report.text, self.now))
            self.queue += self.agrees ? [(self.now + .minutes(1), .incident(.resume(.resume)))] : []
        }
    }

    private mutating func send(_ act: Action) throws {
        guard case .arguments(let words) = act.command else {
            return
        }
        let node = act.target ?? act.subjects.first ?? "engine"
        try self.handle(.began(act.effect, at: self.now))
        let refusal = self.engine?.objection(to: act, of: self.machine.binding, at: self.now, serving: self.serves)
        let isUnreachable = act.target != nil && self.processes[node]?.isUnreachable == true
        if let report = refusal ?? (isUnreachable ? CommandReport(.notSent(reason: "no route to host")) : nil) {
            self.receipts[act.effect] = report
            return self.post(.ended(act.effect, report, at: self.now + Self.latency))
        }
        let verb = words[words[0] == "systemctl" ? 1 : 0]
        let neighbour = NodeName(node.text.replacing("web", with: "side"))
        let command = Command(verb: verb, node: node, at: self.now, wasServing: self.serves(node))
        self.commands.append(command)
        let fails = self.failing.contains("\(verb) \(node)")
        var report = CommandReport(.exited(status: fails ? 1 : 0))
        if let drained = self.engine?.records.earlierDrains(changedBy: act, of: self.machine.binding), !drained.isEmpty
        {
            report.servingBefore = drained
        }
        if !fails {
            self.apply(verb, to: node, beside: neighbour)
        }
        // A copy for each command would make a long roll quadratic.
        self.states += self.processes.count <= 20 ? [(command, self.processes)] : []
        self.receipts[act.effect] = report
        self.post(.ended(act.effect, report, at: self.now + .seconds(verb == "install" ? 25 : 1)))
    }
}

/// The part of an engine that outlives a run.
protocol ModelEngine: AnyObject {
    var records: NodeClaims { get }

    func follow(_ event: RunEvent, causing effects: [RunEffect], of binding: RunBinding)
    func objection(
        to act: Action,
        of binding: RunBinding,
        at moment: Instant,
        serving: (NodeName) -> Bool
    )
        -> CommandReport?
}
