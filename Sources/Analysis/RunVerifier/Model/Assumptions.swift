// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// What the world may throw at a run while it is explored; every bound that a proof depends on.
package struct Assumptions: Hashable, Sendable {
    /// Nodes that die, lose their data, are cut off or come back; commands that fail, hang or end without a word; notices that get lost.
    package var faults = 1
    /// Answers of probes that are wrong or do not come.
    package var lies = 1
    /// Deaths of the engine, each followed by a `resume`.
    package var crashes = 1
    /// Times that a person cancels the run.
    package var cancels = 0
    /// What people may answer at a gate.
    package var approvals = Set(ApprovalAnswer.allCases)
    /// By selection, or by node: how its nodes may be when the run begins.
    package var begin: [String: [InitialState]] = [:]
    /// What programs may print and servers answer, besides nothing and what the runbook compares it with.
    package var prints: [String] = []
    package var kafka = KafkaAssumptions()
    /// The values that the user chose, as `parameters.NAME` and `settings.NAME`, even if they equal the defaults.
    package var givenValues: Set<String> = []
    /// Whether the nodes come from a configuration, so that their labels and ports are the real ones.
    package var isConfigured = false
    /// How far the search may go.
    package var stateLimit = 10_000_000
    /// Leaves out what provably makes no difference; off in the tests that show it.
    package var isReduced = true

    package init() {}

    /// What the runbook assumes, where it says something.
    package init(_ written: PlanAssumptions?) {
        self.faults = written?.faults ?? self.faults
        self.lies = written?.lies ?? self.lies
        self.crashes = written?.crashes ?? self.crashes
        self.cancels = written?.cancels ?? self.cancels
        self.approvals = written?.approvals.map { Set($0) } ?? self.approvals
        self.begin = written?.begin ?? self.begin
        self.prints = written?.prints ?? self.prints
    }

    /// In the order of the bits of ``FaultBudget``.
    var packed: UInt16 {
        var luck = FaultBudget()
        luck.faults = UInt8(self.faults)
        luck.lies = UInt8(self.lies)
        luck.crashes = UInt8(self.crashes)
        luck.cancels = UInt8(self.cancels)
        return luck.packed
    }

    package typealias InitialState = NodeInitialState
}

/// How much of the bad luck has been used.
package struct FaultBudget: Hashable, Sendable {
    package var faults: UInt8 = 0
    package var lies: UInt8 = 0
    package var crashes: UInt8 = 0
    package var cancels: UInt8 = 0

    package var total: Int {
        Int(self.faults) + Int(self.lies) + Int(self.crashes) + Int(self.cancels)
    }

    /// Four bits each: no more than ``limit`` of anything can be assumed.
    var packed: UInt16 {
        UInt16(self.faults) << 12 | UInt16(self.lies) << 8 | UInt16(self.crashes) << 4 | UInt16(self.cancels)
    }

    /// The most that can be assumed of each kind of bad luck.
    package static let limit = 9

    init() {}

    init(packed: UInt16) {
        self.faults = UInt8(packed >> 12)
        self.lies = UInt8(packed >> 8 & 15)
        self.crashes = UInt8(packed >> 4 & 15)
        self.cancels = UInt8(packed & 15)
    }

    /// What one piece of bad luck costs.
    static let fault: UInt16 = 1 << 12
    static let lie: UInt16 = 1 << 8
    static let crash: UInt16 = 1 << 4
    static let cancel: UInt16 = 1
    /// The bits that count deaths of the engine.
    static let crashes: UInt16 = 0x00f0
    /// The bits that count faults and wrong answers.
    static let faultsAndLies: UInt16 = 0xff00

    /// Whether no part of it is more than that part of `other`, both packed: whoever used it can still do all that the other can.
    @inline(__always) static func isCovered(_ old: UInt16, _ new: UInt16) -> Bool {
        old == new
            || (old & 0xf000 <= new & 0xf000 && old & 0x0f00 <= new & 0x0f00 && old & 0x00f0 <= new & 0x00f0
                && old & 0x000f <= new & 0x000f)
    }

    static func total(_ packed: UInt16) -> Int {
        Int(packed >> 12) + Int(packed >> 8 & 15) + Int(packed >> 4 & 15) + Int(packed & 15)
    }
}
