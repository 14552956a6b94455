// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
import RunPlan
import RunVocabulary

/// The files of a controller's metadata log, as read on its host.
///
/// The epoch in `quorum-state` is not read, because failed elections raise it on an empty controller too.
struct MetadataLogListing {
    /// The bytes that are read from the end of a segment.
    private static let tailLength = 256 << 10
    /// Enough for two tails in base64, and for the names of the snapshots.
    static let outputLimit = 1 << 20

    /// Prints the state of the directory in `$1`, its snapshots, and the ends of its last two segments that are not empty.
    static let script = #"""
        LC_ALL=C
        export LC_ALL
        unset CDPATH
        set +f
        # A glob hides a read error, so the exit status of ls confirms each directory.
        directory=$(host_paths "$1") && cd -- "$directory" && ls >/dev/null || exit
        log=__cluster_metadata-0
        if [ ! -e "$log" ] && [ ! -L "$log" ]; then
            [ -e meta.properties ] || echo unformatted
            for file in *-[0-9]* .*-[0-9]*; do
                [ ! -d "$file" ] || { echo elsewhere; break; }
            done
            for file in */meta.properties quorum-state; do
                [ -e meta.properties ] || [ ! -e "$file" ] || echo misplaced
            done
            echo 'done'
            exit
        fi
        cd "$log" && ls >/dev/null || exit
        for file in [0-9]*-[0-9]*.checkpoint; do
            [ ! -e "$file" ] || echo "snapshot ${file%.checkpoint}"
        done
        previous='' last=''
        for file in [0-9]*.log; do
            [ -e "$file" ] || continue
            [ -f "$file" ] && [ -r "$file" ] || { echo "cannot read $file" >&2; exit 1; }
            [ "$file" = 00000000000000000000.log ] || echo later
            [ ! -s "$file" ] || { previous=$last last=$file; }
        done
        for file in $last $previous; do
            echo "segment $file"
            # The pipe hides a read error, and a part of the tail would look like an older log.
            { failed=$({ { tail -c \#(Self.tailLength) "$file" || echo yes >&3; } | base64 >&4; } 3>&1); } 4>&1 || exit
            [ -z "$failed" ] || exit 1
            echo .
            [ "$(wc -c <"$file")" -lt \#(Self.tailLength) ] || break
        done
        echo 'done'
        """#

    /// The last record of each snapshot, without the bootstrap checkpoint, which ends before offset 0.
    private var snapshots: [(epoch: Int64, offset: Int64)] = []
    /// The newest first.
    private var segments: [(name: String, bytes: [UInt8])] = []
    /// Whether the directory has partitions and no metadata log, which is then probably in another one.
    private var hasOnlyPartitions = false
    /// Whether the path is one level above a formatted directory, or is the metadata log itself.
    private var isMisplaced = false
    /// Whether the directory has neither a metadata log nor a `meta.properties`, as a mount point without its disk.
    private var isUnformatted = false
    /// Whether a segment begins after offset 0, so that the log has had records.
    private var hasLaterSegment = false

    /// Returns `nil` unless the output is complete.
    init?(_ output: String) {
        var lines = Array(output.utf8).split(separator: UInt8(ascii: "\n"))[...]
        guard lines.popLast()?.elementsEqual("done".utf8) == true else { return nil }
        while let line = lines.popFirst() {
            let words = String(decoding: line, as: UTF8.self).split(separator: " ", maxSplits: 1)
            switch words.first {
            case "elsewhere": self.hasOnlyPartitions = true
            case "misplaced": self.isMisplaced = true
            case "unformatted": self.isUnformatted = true
            case "later": self.hasLaterSegment = true
            case "snapshot":
                let numbers = words.last?.split(separator: "-").compactMap { Int64($0) } ?? []
                guard numbers.count == 2 else { return nil }
                self.snapshots += numbers[0] > 0 ? [(epoch: numbers[1], offset: numbers[0] - 1)] : []
            case "segment":
                var decoder = Base64Decoder()
                while let text = lines.popFirst(), !text.elementsEqual(".".utf8) {
                    guard decoder.add(text) else { return nil }
                }
                self.segments.append((words.last?.printable ?? "", decoder.bytes))
            default: return nil
            }
        }
    }

    func log(in path: String) -> MetadataLog {
        guard !self.hasOnlyPartitions else {
            return .unknown("\(path) has partitions but no metadata log (give metadata.log.dir as its directory)")
        }
        guard !self.isMisplaced else {
            return .unknown("\(path) has Kafka's files at another level (give the directory that has meta.properties)")
        }
        guard !self.isUnformatted else {
            return .unknown(
                "\(path) has none of Kafka's files (check that its disk is mounted, and that the path is right)"
            )
        }
        var ends = self.snapshots
        search: for (name, bytes) in self.segments {
            let isWhole = bytes.count < Self.tailLength
            switch SegmentEnd(of: bytes, isWhole: isWhole) {
            case .record(let epoch, let offset):
                ends.append((epoch, offset))
                break search
            case .noRecord where isWhole && Self.isTornBatch(bytes): continue
            case .noRecord: return .unknown("no record can be read at the end of \(name) in \(path)")
            case .corrupt: return .unknown("\(name) in \(path) has a corrupt record before valid ones")
            }
        }
        if let last = ends.max(by: <) {
            return .copy(epoch: last.epoch, offset: last.offset)
        }
        return self.segments.isEmpty && !self.hasLaterSegment
            ? .empty : .unknown("the metadata log in \(path) has had records, but none can be read")
    }

    /// Whether a whole segment ends before the length that its first batch announces.
    private static func isTornBatch(_ bytes: [UInt8]) -> Bool {
        let length = bytes.dropFirst(8).prefix(4).reduce(0) { $0 << 8 | Int($1) }
        return bytes.count <= 16 || bytes[16] == 2 && bytes.count < 12 + length
    }
}
