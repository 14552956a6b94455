// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Facts about the store, gathered without locking or writing it.
package struct StoreFacts: Hashable, Sendable {
    package enum State: Hashable, Sendable {
        /// The store has not been created yet.
        case missing(nearest: String, isWritable: Bool)
        case refused(String)
        /// The store belongs to another user, whose engine did not describe it for this reason.
        case unchecked(String)
        /// The store exists.
        ///
        /// `inDoubt` counts the ended runs that still need to be resolved.
        case there(schema: Int, runs: Int, unfinished: Int, inDoubt: Int = 0)
    }

    package var directory: String
    package var state: State
    /// The process id of the engine that holds the store.
    package var engine: Int32?
    package var freeBytes: Int64?
    /// A description of the active freeze, with its author, time and reason.
    package var freeze: String?
    /// The name of the PostgreSQL database, if the store is one, and the instance that leads it.
    package var database: String?
    package var leader: String?
    /// Further problems, each with its fix.
    package var problems: [String] = []
    /// The reason that the database refuses the WAL functions, if it does.
    package var walRefusal: String?

    package init(directory: String, state: State, engine: Int32? = nil, freeBytes: Int64? = nil, freeze: String? = nil)
    {
        self.directory = directory
        self.state = state
        self.engine = engine
        self.freeBytes = freeBytes
        self.freeze = freeze
    }
}

package struct StoreFinding: Hashable, Sendable {
    /// The minimum free space.
    ///
    /// A run with a few thousand records takes a few megabytes, and a full disk stops every run.
    package static let minFreeBytes: Int64 = 128 << 20

    package var facts: StoreFacts
    package private(set) var findings: [Finding] = []

    package init(_ facts: StoreFacts) {
        self.facts = facts
        switch facts.state {
        case .refused(let message): self.findings.append(Finding("store", .wrong, message: message))
        case .unchecked(let reason):
            let detail = "\(facts.directory) belongs to another user, and was not checked: \(reason)"
            self.findings.append(Finding("store", .unknown, detail, remedy: "run 'selfheal doctor' as that user"))
        case .missing(let nearest, false):
            let detail =
                "\(facts.directory) does not exist and cannot be created: \(nearest) is not a writable directory"
            self.findings.append(Finding("store", .wrong, detail, remedy: "set another directory in 'store:'"))
        case .missing(_, true):
            self.findings.append(
                Finding(
                    "store",
                    .note,
                    "\(facts.database.map { "the store in \($0)" } ?? facts.directory) will be created when the first run starts"
                )
            )
        case .there(_, _, let unfinished, let inDoubt):
            if inDoubt > 0 {
                let what = inDoubt == 1 ? "a run has" : "\(inDoubt) runs have"
                let remedy =
                    "list them with 'selfheal runs', check the hosts, then record the result with 'selfheal "
                    + "settle'"
                self.findings.append(Finding("store", .wrong, "\(what) ended with a command in doubt", remedy: remedy))
            }
            if unfinished > 0, facts.engine == nil, facts.leader == nil {
                let what = unfinished == 1 ? "a run is unfinished" : "\(unfinished) runs are unfinished"
                let remedy = "continue with 'selfheal resume', or stop with 'selfheal cancel RUN'"
                self.findings.append(Finding("store", .wrong, "\(what), and no engine is running", remedy: remedy))
            }
        }
        self.findings += facts.problems.map { Finding("store", .wrong, message: $0) }
        if let refusal = facts.walRefusal {
            let detail =
                "the database refuses the WAL functions (\(refusal)), so Selfheal cannot tell a restart from a "
                + "promotion, and freezes after both"
            let remedy =
                "allow pg_current_wal_lsn(), or set 'store: { lossless_promotions: true }' if a promotion never loses commits"
            self.findings.append(Finding("store", .note, detail, remedy: remedy))
        }
        if let freeze = facts.freeze {
            let detail = "\(freeze); commands that change anything are refused"
            self.findings.append(Finding("store", .note, detail, remedy: "run 'selfheal unfreeze' to lift the freeze"))
        }
        guard let free = facts.freeBytes else {
            self.findings.append(Finding("store", .unknown, "the free disk space could not be determined"))
            return
        }
        if free < Self.minFreeBytes {
            let detail = "only \(ByteCount.text(free)) are free for \(facts.directory), and a full disk stops every run"
            let remedy = "free at least \(ByteCount.text(Self.minFreeBytes))"
            self.findings.append(Finding("store", .wrong, detail, remedy: remedy))
        }
    }

    /// A one-line summary of the store.
    package var summary: String {
        var parts: [String] = []
        switch self.facts.state {
        case .missing: parts.append("not created yet")
        case .refused: parts.append("cannot be used")
        case .unchecked: return "not checked"
        case .there(let schema, let runs, let unfinished, let inDoubt):
            parts.append("schema \(schema), \(runs) run\(runs == 1 ? "" : "s")")
            if unfinished > 0 {
                parts.append("\(unfinished) unfinished")
            }
            if inDoubt > 0 {
                parts.append("\(inDoubt) in doubt")
            }
        }
        let leader = self.facts.leader.map { "leader: \($0)" }
        parts.append(leader ?? self.facts.engine.map { "engine: process \($0)" } ?? "no engine running")
        if let free = self.facts.freeBytes, self.facts.database == nil {
            parts.append("\(ByteCount.text(free)) free")
        }
        return parts.joined(separator: ", ")
    }
}

/// A channel, with the environment variables that it needs and that are not set.
package struct ChannelFacts: Hashable, Sendable {
    package var name: String
    package var kind: String
    package var missing: [String]
    /// The result of the test that sends no message; `nil` if the channel was not tested.
    package var check: Finding?

    package init(name: String, kind: String, missing: [String] = [], check: Finding? = nil) {
        self.check = check
        self.name = name
        self.kind = kind
        self.missing = missing
    }

    package var finding: Finding {
        guard !self.missing.isEmpty else {
            return self.check ?? Finding(self.name, .unknown, "the channel was not checked")
        }
        let names = self.missing.map { "'\($0)'" }.joined(separator: ", ")
        if self.missing.contains(where: { $0.hasPrefix("vault:") || $0.hasPrefix("consul:") }) {
            return Finding(self.name, .wrong, "\(names) cannot be read, so this channel cannot send notifications")
        }
        let remedy = "export it before starting selfheal; under systemd, use 'EnvironmentFile='"
        return Finding(
            self.name,
            .wrong,
            "\(names) is not set in the environment, so this channel cannot send notifications",
            remedy: remedy
        )
    }
}

/// The results of all checks.
package struct DoctorReport: Hashable, Sendable {
    package var libraries: [LibraryFinding]
    package var hosts: [HostFinding]
    /// `nil` if there is no configuration that locates the store.
    package var store: StoreFinding?
    package var channels: [ChannelFacts]
    /// The check of the cluster id in ZooKeeper; `nil` without ZooKeeper members.
    package var clusterID: Finding?
    /// The missing credentials, and the problems of the watched runbooks with this configuration.
    package var prerequisites: [Finding] = []
    package var readiness = ReadinessFacts()
    /// The hosts whose check failed at `become`, which ``readiness`` reports too.
    package var explainedHosts: Set<String> = []

    package init(
        libraries: [LibraryFinding],
        hosts: [HostFinding] = [],
        store: StoreFinding? = nil,
        channels: [ChannelFacts] = [],
        clusterID: Finding? = nil
    ) {
        self.libraries = libraries
        self.hosts = hosts
        self.store = store
        self.channels = channels
        self.clusterID = clusterID
    }

    /// All findings that are not fine, in check order.
    package var findings: [Finding] {
        let hosts = self.hosts.flatMap(\.findings).filter {
            $0.grade != .wrong || !self.explainedHosts.contains($0.subject)
        }
        let all =
            self.libraries.map(\.finding) + hosts + (self.store?.findings ?? [])
            + self.channels.map(\.finding)
        return (all + [self.clusterID].compactMap { $0 } + self.prerequisites + self.readiness.findings).filter {
            $0.grade != .fine
        }
    }

    /// Returns the distinct sudoers lines or commands for each node that has some.
    package func fixes(_ fix: (Finding) -> String?) -> [String: [String]] {
        Dictionary(grouping: self.findings, by: \.subject).mapValues { Set($0.compactMap(fix)).sorted() }
            .filter { !$0.value.isEmpty }
    }

    package var problems: [Finding] { self.findings.filter { $0.grade == .wrong } }
}
