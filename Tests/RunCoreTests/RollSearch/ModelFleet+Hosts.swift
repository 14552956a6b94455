// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Answers probes and executes commands as the servers of a fleet would.
extension ModelFleet {
    struct Server {
        var outages: [Range<Instant>] = []
        var isDrained = false
        /// The time from which a fault keeps it down.
        var lostAt: Instant?
        /// Whether its process runs and fails its health check.
        var isSick = false
        /// The number of its next health checks that fail although it serves.
        var hiccups = 0
        /// Whether its host takes no commands.
        var isUnreachable = false
        var isPrimary = false
        /// Whether it refuses writes, which its health check does not show.
        var isFenced = false

        static let dead = Server(lostAt: Instant(milliseconds: 0), isUnreachable: true)

        func isUp(at moment: Instant) -> Bool {
            !self.outages.contains { $0.contains(moment) } && moment < self.lostAt ?? ModelFleet.never
        }

        /// Whether it is up, or will be without a further command.
        var isStarted: Bool { self.isUp(at: Instant(milliseconds: 1 << 49)) }

        mutating func endOutages(at moment: Instant) {
            self.outages = self.outages.map { $0.lowerBound..<max($0.lowerBound, min($0.upperBound, moment)) }
        }

        mutating func revive(at moment: Instant) {
            self.endOutages(at: moment)
            self.isFenced = false
        }
    }

    func isUp(_ node: NodeName, at moment: Instant) -> Bool {
        self.processes[node, default: Server()].isUp(at: moment)
    }

    func serves(_ node: NodeName) -> Bool {
        let server = self.processes[node, default: Server()]
        return server.isUp(at: self.now) && !server.isSick && !(self.drainFailsHealth && server.isDrained)
    }

    mutating func monitor(_ node: NodeName) -> ProbeReport {
        let hasHiccup = self.processes[node, default: Server()].hiccups > 0
        self.processes[node]?.hiccups -= hasHiccup ? 1 : 0
        return ProbeReport(
            target: node,
            facts: [
                "serving": .bool(self.serves(node) && !hasHiccup), "answered": .bool(self.isUp(node, at: self.now)),
            ]
        )
    }

    /// Every host has sshd, and the only command that a probe runs asks whether the node is fenced.
    func probe(_ node: NodeName, _ question: ProbeRequest.Question) -> ProbeReport {
        if case .ssh = question {
            return ProbeReport(
                target: node,
                facts: ["exit_status": .int(self.processes[node]?.isFenced == true ? 0 : 1)]
            )
        }
        return ProbeReport(
            target: node,
            facts: ["open": .bool(question == .tcp(port: "22") || self.isUp(node, at: self.now))]
        )
    }

    mutating func apply(_ verb: String, to node: NodeName, beside neighbour: NodeName) {
        var process = self.processes[node, default: Server()]
        // A script and a reboot return before the old process has gone.
        let from = self.now + .seconds(["bounce", "reboot"].contains(verb) ? 3 : 0)
        let back = from + self.startTime
        let (starts, restarts) = (["start", "launch"].contains(verb), ["restart", "bounce", "reboot"].contains(verb))
        switch verb {
        case "drain", "undrain": process.isDrained = verb == "drain"
        case "fence", "unfence": process.isFenced = verb == "fence"
        case "promote", "demote": process.isPrimary = verb == "promote"
        case "stop": process.outages.append(from..<Self.never)
        case _ where starts: process.endOutages(at: back)
        case _ where restarts: process.outages.append(from..<back)
        default: break
        }
        process.isSick = process.isSick && !starts && !restarts
        if verb == "reboot" {
            self.processes[neighbour, default: Server()].outages.append(from..<back + .seconds(2))
        }
        switch self.faults[node] {
        case .neverReturns where restarts || starts: process.lostAt = from
        case .diesLater(let life) where restarts || starts: process.lostAt = back + life
        case .takesNeighbour where restarts || verb == "stop":
            self.processes[neighbour, default: Server()].lostAt = from
        default: break
        }
        self.processes[node] = process
    }
}
