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
        var partitions = 0
        /// `nil` if no log file is written, or if it has no limit.
        var logBytes: Int?
        /// `nil` if the audit log is off.
        var audit: Audit?
    }

    /// The sources of audit records.
    struct Audit {
        var runsPerDay: Double
        var retentionDays: Double
        /// Whether one console is open all the time, and its reads are recorded.
        var hasConsole = false
    }

    private static let idleCores = 0.002
    /// The cost of waking up for probes, which stops growing once each wake-up serves several of them.
    private static let wakeUps = (cores: 0.013, halfAtRate: 12.0)
    /// The CPU seconds of one probe, including a plug-in's own process, and a new TLS handshake for `https`.
    private static let probeSeconds = ["socket": 0.000_113, "http": 0.000_22, "https": 0.005, "nagios": 0.003_5]
    /// This includes the pages of the program that the kernel keeps mapped, which vary by 20 MB.
    private static let baseMegabytes = 62.0
    private static let nodeMegabytes = 0.006_3
    /// The cost of assessing Kafka, fitted to the benchmark of 6,000 to 200,000 partitions.
    private static let kafka = (megabytes: 19.0, partitionMegabytes: 0.000_98, partitionCores: 0.000_000_7)
    private static let emptyStoreMegabytes = 0.13
    private static let storedNodeMegabytes = 0.000_38
    /// A run of 20 commands without output, and its audit records.
    private static let runMegabytes = 0.017
    private static let auditedRunMegabytes = 0.012
    /// A day of hourly records for a page and its event stream, with their checkpoints.
    private static let consoleDayMegabytes = 0.028
    /// The part of a record that pruning keeps.
    private static let prunedShare = 0.2
    private static let daysPerYear = 365.0

    let cores: Double
    let memoryMegabytes: Double
    let diskMegabytes: Double
    /// The audit log's part of the disk, after a year or after its retention if that is longer.
    let auditMegabytes: Double
    /// The kinds of probe whose cost was not measured, and was taken from a similar kind.
    let unmeasured: [String]

    init(_ workload: Workload) {
        let nodes = Double(workload.nodes)
        let partitions = Double(workload.partitions)
        let kafkaMegabytes = partitions == 0 ? 0 : Self.kafka.megabytes + partitions * Self.kafka.partitionMegabytes
        let kafkaCores = partitions * Self.kafka.partitionCores
        let rate = workload.probeRates.values.reduce(0, +)
        let waking = Self.wakeUps.cores * rate / (rate + Self.wakeUps.halfAtRate)
        self.cores = workload.probeRates.reduce(Self.idleCores + waking + kafkaCores) { sum, probes in
            let similar = ["plugin", "ssh"].contains(probes.key) ? "nagios" : probes.key == "tls" ? "https" : "http"
            return sum + probes.value * (Self.probeSeconds[probes.key] ?? Self.probeSeconds[similar] ?? 0)
        }
        self.memoryMegabytes = Self.baseMegabytes + nodes * Self.nodeMegabytes + kafkaMegabytes
        self.auditMegabytes = workload.audit.map(Self.megabytes) ?? 0
        self.diskMegabytes =
            Self.emptyStoreMegabytes + nodes * Self.storedNodeMegabytes + Double(workload.storedRuns)
            * Self.runMegabytes
            + Double(workload.logBytes ?? 0) / 1_048_576 + self.auditMegabytes
        self.unmeasured = workload.probeRates.keys.filter { Self.probeSeconds[$0] == nil }.sorted()
    }

    private static func megabytes(of audit: Audit) -> Double {
        let daily = audit.runsPerDay * self.auditedRunMegabytes + (audit.hasConsole ? self.consoleDayMegabytes : 0)
        return daily * (audit.retentionDays + max(self.daysPerYear - audit.retentionDays, 0) * self.prunedShare)
    }
}
