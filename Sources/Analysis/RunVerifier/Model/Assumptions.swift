// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary
package import RunbookCompiler

/// The fault model and bounds of a search, on which every verification result depends.
package struct Assumptions: Hashable, Sendable {
    /// The number of injected faults: node failures, data loss, partitions and recoveries, commands that fail, hang or
    /// end in doubt, and lost notifications.
    package var faults = 1
    /// The number of wrong or missing probe answers.
    package var lies = 1
    /// The number of engine crashes, each followed by a `resume`.
    package var crashes = 1
    /// The number of times that an operator cancels the run.
    package var cancels = 0
    /// The possible answers at a gate.
    package var approvals = Set(ApprovalAnswer.allCases)
    /// The possible initial states, by selection or by node.
    package var begin: [String: [InitialState]] = [:]
    /// The possible command outputs and response bodies, besides empty ones and those that the runbook compares with.
    package var prints: [String] = []
    /// The called runbooks that count as one command each.
    package private(set) var summarized: [String] = []
    package var kafka = KafkaAssumptions()
    /// The values that the user chose, as `parameters.NAME` and `settings.NAME`, even if they equal the defaults.
    package var givenValues: Set<String> = []
    package var waivers = Waivers()
    /// The number of nodes that each role has at the site, which may differ from the model's.
    package var roleSizes: [String: Int] = [:]
    /// Whether the nodes come from a configuration, so that their labels and ports are the real ones.
    package var isConfigured = false
    /// Whether the data that the model lacks is opaque, so that conditions over it are guessed.
    package var guesses = false
    /// Whether each wait that mentions a restarted node is taken to show that the node is up.
    var trustsWaits = false
    /// The maximum number of states to explore.
    package var stateLimit = 10_000_000
    /// Whether to apply the sound state-space reductions.
    ///
    /// The tests of those reductions turn it off.
    package var isReduced = true

    package init() {}

    /// Applies the runbook's stated assumptions over the defaults.
    package init(_ written: PlanAssumptions?) {
        self.faults = written?.faults ?? self.faults
        self.lies = written?.lies ?? self.lies
        self.crashes = written?.crashes ?? self.crashes
        self.cancels = written?.cancels ?? self.cancels
        self.approvals = written?.approvals.map { Set($0) } ?? self.approvals
        self.begin = written?.begin ?? self.begin
        self.prints = written?.prints ?? self.prints
        self.summarized = written?.summarized ?? []
    }

    /// The Kafka cluster, with the disks that the initial states allow.
    var kafkaWithDisks: KafkaAssumptions {
        var kafka = self.kafka
        kafka.hasRestoredVoters = self.begin.values.joined().contains(.restored)
        kafka.hasShortLogs = self.begin.values.joined().contains(.shortLog)
        return kafka
    }

    /// The limits in the bit layout of ``FaultBudget``.
    var packed: UInt16 {
        var budget = FaultBudget()
        budget.faults = UInt8(self.faults)
        budget.lies = UInt8(self.lies)
        budget.crashes = UInt8(self.crashes)
        budget.cancels = UInt8(self.cancels)
        return budget.packed
    }

    package typealias InitialState = NodeInitialState
}

/// The part of the fault budget that has been used.
package struct FaultBudget: Hashable, Sendable {
    package var faults: UInt8 = 0
    package var lies: UInt8 = 0
    package var crashes: UInt8 = 0
    package var cancels: UInt8 = 0

    package var total: Int {
        Int(self.faults) + Int(self.lies) + Int(self.crashes) + Int(self.cancels)
    }

    /// The counts in four bits each, which ``limit`` guarantees is enough.
    var packed: UInt16 {
        UInt16(self.faults) << 12 | UInt16(self.lies) << 8 | UInt16(self.crashes) << 4 | UInt16(self.cancels)
    }

    /// The maximum budget for each kind of fault.
    package static let limit = 9

    init() {}

    init(packed: UInt16) {
        self.faults = UInt8(packed >> 12)
        self.lies = UInt8(packed >> 8 & 15)
        self.crashes = UInt8(packed >> 4 & 15)
        self.cancels = UInt8(packed & 15)
    }

    /// The packed cost of one fault of each kind.
    static let fault: UInt16 = 1 << 12
    static let lie: UInt16 = 1 << 8
    static let crash: UInt16 = 1 << 4
    static let cancel: UInt16 = 1
    /// The bits that count engine crashes.
    static let crashes: UInt16 = 0x00f0
    /// The bits that count faults and wrong answers.
    static let faultsAndLies: UInt16 = 0xff00

    /// Whether every count in `old` is at most the one in `new`, so that a state with `old` can do everything that one
    /// with `new` can.
    @inline(__always) static func isCovered(_ old: UInt16, _ new: UInt16) -> Bool {
        old == new
            || (old & 0xf000 <= new & 0xf000 && old & 0x0f00 <= new & 0x0f00 && old & 0x00f0 <= new & 0x00f0
                && old & 0x000f <= new & 0x000f)
    }

    static func total(_ packed: UInt16) -> Int {
        Int(packed >> 12) + Int(packed >> 8 & 15) + Int(packed >> 4 & 15) + Int(packed & 15)
    }
}
