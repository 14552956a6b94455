// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import ProbeKafka
import RunVocabulary

/// The partitions in one log directory of a broker, and the ends of their logs as far as they were read.
struct PartitionListing {
    /// The last segment of a partition.
    struct Segment {
        let partition: String
        let path: String
        let baseOffset: Int64
        let topicID: String?
    }

    /// Prints the checkpointed high watermarks of the directory in `$1`, and each partition's last segment and topic id.
    static let script = #"""
        LC_ALL=C
        export LC_ALL
        directory=$(host_paths "$1") && CDPATH='' cd -- "$directory" && [ -r . ] || exit
        [ ! -e replication-offset-checkpoint ] || sed -n '3,$s/^/checkpoint /p' replication-offset-checkpoint || exit
        for partition in ./*-[0-9]* ./.*-[0-9]*; do
          last='' id='' state=empty
          for segment in "$partition"/[0-9]*.log; do last=$segment; done
          [ -f "$last" ] || continue
          [ ! -s "$last" ] || state=filled
          [ ! -r "$partition/partition.metadata" ] || { read -r _ && read -r _ id; } <"$partition/partition.metadata"
          printf '%s %s %s\n' "$state" "$last" "$id"
        done
        echo 'done'
        """#

    /// Prints the sizes of the files after `$2` in the directory `$1`, and then the last `$2` bytes of each in base64.
    static let tailScript = #"""
        LC_ALL=C
        export LC_ALL
        directory=$(host_paths "$1") && CDPATH='' cd -- "$directory" || exit
        length=$2
        shift 2
        wc -c "$@" && echo . && tail -q -c "$length" "$@" | base64
        """#

    private var logs: [String: ReplicaLog] = [:]
    /// The segments whose last record has not been read.
    private(set) var unread: [Segment] = []
    private var checkpoints: [String: Int64] = [:]

    /// Reads the output of ``script`` for the wanted partitions, or for all; returns `nil` unless it is complete.
    init?(_ output: String, wanted: Set<String>?) {
        var lines = output.split(separator: "\n")
        guard lines.popLast() == "done" else { return nil }
        for words in lines.map({ $0.split(separator: " ").map(String.init) }) {
            if words.first == "checkpoint", words.count == 4 {
                self.checkpoints["\(words[1])-\(words[2])"] = Int64(words[3])
            } else if let segment = Self.segment(words.dropFirst()), wanted?.contains(segment.partition) != false {
                if words[0] == "empty" {
                    self.add(segment, end: segment.baseOffset)
                } else {
                    self.unread.append(segment)
                }
            }
        }
    }

    /// Returns `nil` for the metadata log, and for directories such as those that Kafka is about to delete.
    private static func segment(_ words: ArraySlice<String>) -> Segment? {
        guard let path = words.first, case let names = path.split(separator: "/"), names.count == 3,
            names[1] != "__cluster_metadata-0", names[1].split(separator: "-").last.flatMap({ Int32($0) }) != nil,
            let baseOffset = Int64(names[2].dropLast(".log".count))
        else {
            return nil
        }
        return Segment(
            partition: String(names[1]),
            path: path,
            baseOffset: baseOffset,
            topicID: words.dropFirst().first
        )
    }

    /// The logs of all listed partitions, including those whose end has not been read.
    var allLogs: [String: ReplicaLog] {
        self.unread.reduce(into: self.logs) { $0[$1.partition] = self.log(of: $1, end: nil) }
    }

    private mutating func add(_ segment: Segment, end: Int64) {
        self.logs[segment.partition] = self.log(of: segment, end: end)
    }

    private func log(of segment: Segment, end: Int64?) -> ReplicaLog {
        ReplicaLog(
            end: end ?? segment.baseOffset,
            isEndKnown: end != nil,
            checkpoint: self.checkpoints[segment.partition] ?? 0,
            topicID: segment.topicID
        )
    }

    /// Takes the output of ``tailScript``; a segment stays unread if no whole batch is within its last bytes.
    mutating func take(_ output: String, lastBytes length: Int, of segments: [Segment]) {
        let lines = Array(output.utf8).split(separator: UInt8(ascii: "\n"))
        guard let mark = lines.firstIndex(where: { $0.elementsEqual(".".utf8) }) else { return }
        let sizes = lines[..<mark].prefix(segments.count).compactMap {
            String(decoding: $0, as: UTF8.self).split(separator: " ").first.flatMap { Int($0) }
        }
        var decoder = Base64Decoder()
        // The total shows a file that has changed, or that could not be read.
        guard sizes.count == segments.count, lines[(mark + 1)...].allSatisfy({ decoder.add($0) }),
            decoder.bytes.count == sizes.reduce(0, { $0 + min($1, length) })
        else { return }
        var rest = decoder.bytes[...]
        for (segment, size) in zip(segments, sizes) {
            switch SegmentEnd(of: Array(rest.prefix(min(size, length))), isWhole: size <= length) {
            case .record(_, let offset): self.add(segment, end: offset &+ 1)
            case .noRecord where size <= length: self.add(segment, end: segment.baseOffset)
            case .noRecord, .corrupt: break
            }
            rest = rest.dropFirst(min(size, length))
        }
        self.unread.removeAll { self.logs[$0.partition] != nil }
    }
}
