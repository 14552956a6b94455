// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The data on a member's disk, and whether the member can start from it.
///
/// This is a snapshot in time: a running server keeps writing, so a torn record may be one that is still being written.
package struct ZooKeeperDiskState: Hashable, Sendable {
    package enum Verdict: Hashable, Sendable {
        /// A server would start from this.
        case intact
        /// The directories are readable and hold no record.
        ///
        /// A server that starts on them writes `snapshot.0` and its epochs, which are not data.
        case lost
        /// There is data, but a server would refuse to start from it or would drop part of it.
        case damaged(String)
        /// The disk was not inspected, or not completely, so no conclusion is possible.
        case unknown(String)
    }

    package enum LastZxid: Hashable, Sendable {
        case exactly(Zxid)
        /// The end of the newest log could not be read, so there may be more.
        case atLeast(Zxid)

        package var value: Zxid {
            switch self {
            case .exactly(let zxid), .atLeast(let zxid): zxid
            }
        }

        package var isExact: Bool {
            if case .exactly = self { true } else { false }
        }
    }

    /// The start of the history that the disk holds.
    package enum Origin: Hashable, Sendable {
        /// The oldest log continues a snapshot with data, or that could not be ruled out.
        case unknown
        /// The history grew from an empty tree; the time is that of its first record, if it has one.
        case emptyTree(firstRecordTime: Int64?)
    }

    package var verdict: Verdict
    package var myID: Int?
    /// The first criterion by which votes are compared.
    ///
    /// It is -1 in an empty member that may not vote.
    package var currentEpoch: Int64?
    package var acceptedEpoch: Int64?
    package var lastZxid: LastZxid?
    package var origin = Origin.unknown
    /// The time of the last transaction in the logs, in Unix milliseconds.
    package var lastRecordTime: Int64?
    /// The transactions between its newest logs that it certainly lacks, from the last one before each gap to the first after it.
    package var gaps: [ClosedRange<Zxid>] = []
    /// The directory in which its logs were read.
    package var logDirectory: String?
    /// The inspected snapshots, newest first.
    package var snapshots: [SnapshotFile] = []
    /// The names of the logs, newest first, at most a hundred.
    package var logNames: [String] = []
    /// The directories (`data`, `log`) with a marker that lets an empty member vote.
    package var initializeMarkers: [String] = []
    /// Whether the member may have written transaction logs, and the inspected directory has none.
    ///
    /// The verdict and the last zxid are then right only if that is the directory of its logs.
    package private(set) var mayHaveLogsElsewhere = false
    /// Whether the directories were read, and have no log and no snapshot of a transaction.
    package private(set) var hasNoRecord = false
    /// Additional remarks for the operator, one sentence each.
    package var notes: [String] = []

    /// Returns the state of a disk that could not be inspected, for example because the host does not answer.
    package static func unknown(_ reason: String) -> Self {
        Self(verdict: .unknown(reason))
    }

    private init(verdict: Verdict) {
        self.verdict = verdict
    }

    /// Reads the output of ``DiskStateScript``; output that cannot be read makes the state unknown.
    package init(scriptOutput: [UInt8]) {
        do throws(UnreadableAnswer) {
            self.init(try DiskListing(parsing: scriptOutput))
        } catch {
            self = .unknown(error.description)
        }
    }

    init(_ listing: DiskListing) {
        self.verdict = .intact
        self.myID = listing.myID.flatMap { Int($0) }
        self.currentEpoch = listing.currentEpoch.flatMap { Int64($0) }
        self.acceptedEpoch = listing.acceptedEpoch.flatMap { Int64($0) }
        self.initializeMarkers = listing.initializeMarkers
        self.logNames = listing.logs.map(\.name)
        self.verdict = self.judge(listing)
        self.origin = self.verdict == .intact ? Self.origin(of: listing) : .unknown
        self.gaps = Self.gaps(in: listing)
        let hasOnlyFirstSnapshot = listing.logCount == 0 && listing.snapshots.allSatisfy { $0.zxid.rawValue == 0 }
        self.hasNoRecord = self.verdict == .lost || hasOnlyFirstSnapshot && Self.unobservedReason(listing) == nil
        // A member writes no log before it has joined a quorum, which gives it an epoch above 0.
        let mayHaveJoined = self.verdict == .intact || self.verdict == .lost && self.currentEpoch ?? 1 > 0
        self.mayHaveLogsElsewhere = mayHaveJoined && listing.snapshotCount > 0 && listing.logCount == 0
    }

    /// A member that was far behind gets a snapshot in place of the missing transactions, which closes the gap up to it.
    private static func gaps(in listing: DiskListing) -> [ClosedRange<Zxid>] {
        zip(listing.logs, listing.logs.dropFirst()).compactMap { newer, older in
            let log = older.parts.first.map {
                $0.offset == 0 ? TransactionLog(whole: $0.bytes) : TransactionLog(lastPart: $0.bytes)
            }
            // Only the newest snapshots are listed.
            guard log?.end == .clean, let last = log?.lastZxid,
                listing.snapshots.count == listing.snapshotCount
                    || listing.snapshots.contains(where: { $0.zxid <= last })
            else {
                return nil
            }
            let end = listing.snapshots.map(\.zxid).filter { $0 < newer.zxid }.reduce(last, max)
            return end.epoch < newer.zxid.epoch ? end...newer.zxid : nil
        }
    }

    private static func origin(of listing: DiskListing) -> Origin {
        let oldestLog = listing.logs.last
        guard listing.logs.count == listing.logCount, oldestLog == nil || listing.firstRecordTime != nil,
            let base = listing.snapshots.first(where: { file in oldestLog.map { file.zxid < $0.zxid } ?? true })
        else { return .unknown }
        let isEmpty =
            base.zxid.rawValue == 0
            || base.parts.count == 1 && (try? SnapshotFile.hasEmptyTree(base.parts[0].bytes)) == true
        return isEmpty ? .emptyTree(firstRecordTime: listing.firstRecordTime) : .unknown
    }

    // MARK: The verdict

    private mutating func judge(_ listing: DiskListing) -> Verdict {
        if let reason = Self.unobservedReason(listing) { return .unknown(reason) }
        guard listing.snapshotCount > 0 || listing.logCount > 0 else {
            // An empty mount point would look the same.
            return self.myID == nil
                ? .unknown(
                    "the data directory holds neither myid nor data; is its disk mounted, and is the path right?"
                )
                : .lost
        }
        let snapshots = self.checkSnapshots(listing)
        let logs = self.checkLogs(listing, from: snapshots.zxid)
        if let damage = snapshots.damage ?? logs ?? self.checkEpochs(listing) { return damage }
        guard !listing.snapshots.isEmpty else {
            return .unknown(
                "there are transaction logs and no snapshot; ZooKeeper 3.4 starts from them, "
                    + "and later versions only with snapshot.trust.empty=true"
            )
        }
        guard self.lastZxid?.value.rawValue == 0 else { return .intact }
        // A start creates this directory, so the log's disk may not be mounted.
        guard listing.directories["log-version-2"] != .absent else {
            return .unknown("there is only the empty snapshot.0, and the log directory has no version-2")
        }
        let isUnwritten = listing.logs.allSatisfy { file in
            file.parts.first?.bytes.dropFirst(TransactionLog.headerLength).allSatisfy { $0 == 0 } == true
        }
        return isUnwritten && listing.snapshotCount == 1
            ? .lost : .unknown("only the empty snapshot.0 can be read, but other files may have held data")
    }

    private static func unobservedReason(_ listing: DiskListing) -> String? {
        if let problem = listing.problems.first { return problem }
        let titles = [("data", "data directory"), ("log", "log directory")]
        for (name, title) in titles {
            switch listing.directories[name] {
            case .ok: break
            case .absent: return "the \(title) does not exist or cannot be seen; check the path"
            case .unreadable: return "the SSH user cannot read the \(title)"
            case .notADirectory: return "the \(title) is not a directory"
            case nil: return "the \(title) was not checked"
            }
        }
        for (name, title) in titles {
            switch listing.directories["\(name)-version-2"] {
            case .ok, .absent: break
            case .unreadable: return "the SSH user cannot read version-2 in the \(title)"
            case .notADirectory: return "version-2 in the \(title) is not a directory"
            case nil: return "version-2 in the \(title) was not checked"
            }
        }
        return nil
    }

    /// Finds the snapshot that a server would start from, which is the newest intact one.
    private mutating func checkSnapshots(_ listing: DiskListing) -> (zxid: Zxid?, damage: Verdict?) {
        guard let newest = listing.snapshots.first else {
            // Logs can replace a snapshot only if they start at the first transaction of an epoch.
            if listing.logs.count < listing.logCount || listing.logs.last.map({ $0.zxid.rawValue & 0xFFFF_FFFF }) == 1 {
                return (nil, nil)
            }
            return (
                nil, .damaged("there is no snapshot, and the transaction logs do not start at the first transaction")
            )
        }
        for file in listing.snapshots.prefix(DiskStateScript.newestLimit) {
            guard let size = file.size else { return (nil, .unknown("\(file.name) was not inspected")) }
            let check: SnapshotFile.Check =
                if file.name.hasSuffix(".gz") || file.name.hasSuffix(".snappy") {
                    .nameOnly
                } else if file.parts.count == 2 {
                    SnapshotFile.check(head: file.parts[0].bytes, tail: file.parts[1].bytes)
                } else {
                    SnapshotFile.check(head: file.parts.first?.bytes ?? [], tail: nil)
                }
            self.snapshots.append(SnapshotFile(name: file.name, zxid: file.zxid, size: size, check: check))
        }
        guard let used = self.snapshots.first(where: { !$0.isBroken }) else {
            if listing.snapshotCount > self.snapshots.count {
                return (
                    nil,
                    .unknown("the newest \(self.snapshots.count) snapshots are corrupt; older ones were not checked")
                )
            }
            guard case .broken(let reason) = self.snapshots[0].check else { return (nil, nil) }
            return (nil, .damaged("no snapshot is valid; \(newest.name): \(reason)"))
        }
        if used.name != newest.name {
            self.notes.append("\(newest.name) is corrupt; a server would start from \(used.name)")
        }
        switch used.check {
        case .ends: self.notes.append("only the header and the end of \(used.name) were checked")
        case .nameOnly: self.notes.append("\(used.name) is compressed and was not checked")
        case .checksum, .broken: break
        }
        return (used.zxid, nil)
    }

    /// Finds the last transaction; returns a verdict only if something is wrong.
    private mutating func checkLogs(_ listing: DiskListing, from snapshot: Zxid?) -> Verdict? {
        var examined = 0
        var damage: Verdict?
        for (index, file) in listing.logs.enumerated() {
            guard let part = file.parts.first else { break }
            examined += 1
            if file.size == 0 {
                // The file was created just before a crash. A server removes it if it is the newest, and fails on any
                // other.
                if index > 0 { damage = .damaged("\(file.name) is empty and not the newest log") }
                continue
            }
            let log = part.offset == 0 ? TransactionLog(whole: part.bytes) : TransactionLog(lastPart: part.bytes)
            if part.offset > 0 { self.notes.append("only the last part of \(file.name) was checked") }
            switch log.end {
            case .clean: break
            case .torn: self.notes.append("the last record of \(file.name) is truncated; a server ignores it")
            case .corrupt(let position, let reason):
                damage = .damaged("\(file.name): \(reason), at byte \(part.offset + position)")
            case .noRecordFound:
                self.lastZxid = .atLeast(max(snapshot ?? file.zxid, file.zxid))
                self.notes.append("the last record of \(file.name) is too long to check")
                return damage
            }
            if let last = log.lastZxid {
                self.lastZxid = .exactly(max(snapshot ?? last, last))
                self.lastRecordTime = log.lastTime
                return damage
            }
        }
        if let snapshot { self.lastZxid = examined == listing.logCount ? .exactly(snapshot) : .atLeast(snapshot) }
        return damage
    }

    /// Compares the two epoch files with each other and with the data.
    ///
    /// A server recreates missing ones.
    private func checkEpochs(_ listing: DiskListing) -> Verdict? {
        for (name, text, value) in [
            ("currentEpoch", listing.currentEpoch, self.currentEpoch),
            ("acceptedEpoch", listing.acceptedEpoch, self.acceptedEpoch),
        ] where text != nil && value == nil {
            return .damaged("\(name) does not contain a number")
        }
        if let current = self.currentEpoch, let accepted = self.acceptedEpoch, accepted < current {
            return .damaged("acceptedEpoch \(accepted) is lower than currentEpoch \(current)")
        }
        // With an unfinished file beside it, the server takes the epoch from there.
        if let current = self.currentEpoch, let last = self.lastZxid?.value, last.epoch > current,
            !listing.hasUnfinishedEpoch
        {
            return .damaged("currentEpoch \(current) is older than the last transaction \(last)")
        }
        return nil
    }
}
