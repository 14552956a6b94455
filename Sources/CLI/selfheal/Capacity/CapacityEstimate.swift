// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The resources that one daemon needs, from the costs that `scripts/bench-capacity` measures.
struct CapacityEstimate {
    /// The nodes, probes and stored data of a daemon.
    struct Workload {
        var nodes = 0
        /// The probes per second, by kind.
        var probeRates: [String: Double] = [:]
        var storedRuns = 0
        /// `nil` if no log file is written, or if it has no limit.
        var logBytes: Int?
    }

    private static let idleCores = 0.002
    /// The cost of waking up for probes, which stops growing once each wake-up serves several of them.
    private static let wakeUps = (cores: 0.013, halfAtRate: 12.0)
    /// The CPU seconds of one probe, including a plug-in's own process.
    private static let probeSeconds = ["socket": 0.000_113, "http": 0.000_22, "nagios": 0.003_5]
    /// This includes the pages of the program that the kernel keeps mapped, which vary by 20 MB.
    private static let baseMegabytes = 50.0
    private static let nodeMegabytes = 0.005
    private static let emptyStoreMegabytes = 0.13
    private static let storedNodeMegabytes = 0.000_26
    /// A run of 20 commands without output.
    private static let runMegabytes = 0.029

    let cores: Double
    let memoryMegabytes: Double
    let diskMegabytes: Double
    /// The kinds of probe whose cost was not measured, and was taken from a similar kind.
    let unmeasured: [String]

    init(_ workload: Workload) {
        let nodes = Double(workload.nodes)
        let rate = workload.probeRates.values.reduce(0, +)
        let waking = Self.wakeUps.cores * rate / (rate + Self.wakeUps.halfAtRate)
        self.cores = workload.probeRates.reduce(Self.idleCores + waking) { sum, probes in
            let similar = ["plugin", "ssh"].contains(probes.key) ? "nagios" : "http"
            return sum + probes.value * (Self.probeSeconds[probes.key] ?? Self.probeSeconds[similar] ?? 0)
        }
        self.memoryMegabytes = Self.baseMegabytes + nodes * Self.nodeMegabytes
        self.diskMegabytes =
            Self.emptyStoreMegabytes + nodes * Self.storedNodeMegabytes + Double(workload.storedRuns)
            * Self.runMegabytes
            + Double(workload.logBytes ?? 0) / 1_048_576
        self.unmeasured = workload.probeRates.keys.filter { Self.probeSeconds[$0] == nil }.sorted()
    }
}
