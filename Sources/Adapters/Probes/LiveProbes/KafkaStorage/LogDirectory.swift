// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// One log directory of a Kafka broker, as read on its host.
struct LogDirectory {
    enum Content: Equatable {
        case own
        case empty
        /// The reason completes a sentence that begins with the path.
        case unknown(String)
    }

    /// Prints a line for each path in `$1`.
    ///
    /// Its fields are separated by tabs: state, node id, cluster id, the partitions with records unless `$2` is empty,
    /// usage, mount point. Names come from globs, which hide a read error, so the exit status of `ls` confirms them.
    static let script = #"""
        LC_ALL=C
        export LC_ALL
        unset CDPATH
        value() {
            printf '%s\n' "$meta" | sed -n "s/^ *$1\.id *[=:] *//p" | tail -n 1 | tr -d '\r\t '
        }
        # The name of a topic may begin with a dot.
        partitions() {
            for partition in *-[0-9]* .*-[0-9]*; do
                [ ! -e "$partition" ] || "$1" "$partition"
            done
        }
        with_records() {
            for segment in "./$1"/*.log; do
                [ -f "$segment" ] || continue
                [ ! -s "$segment" ] && [ "${segment##*/}" = 00000000000000000000.log ] || { printf '%s ' "$1"; break; }
            done
        }
        inside() (
            set +f
            cd -- "$1" && partitions "$2"
        )
        # A path is missing only if its nearest existing ancestor can be searched.
        is_missing() (
            [ ! -e "$1" ] || exit
            until [ -e "$1" ] || [ "$1" = . ]; do above=$(dirname -- "$1") || exit; set -- "$above"; done
            [ -d "$1" ] && [ -x "$1" ]
        )
        # A mount point without its disk is as empty as a new disk.
        is_unmounted() {
            [ -r /etc/fstab ] && awk 'FILENAME != "/etc/fstab" { mounted[$2]; next }
                /^[ \t]*#/ || $2 !~ /^\/./ { next }
                { sub(/\/+$/, "", $2) }
                !($2 in mounted) && index(ENVIRON["directory"] "/", $2 "/") == 1 { found = 1 }
                END { exit !found }' /proc/self/mounts /etc/fstab
        }
        directories=$(host_paths "$1") || exit
        set -f
        IFS=,
        for directory in $directories; do
            meta= records=
            if ! ls -- "$directory/." >/dev/null; then
                if is_missing "$directory"; then state=missing; else state=unreadable; fi
            elif meta=$(cat -- "$directory/meta.properties"); then
                state=formatted
                [ -z "$2" ] || records=$(inside "$directory" with_records) || state=unreadable
            elif [ -e "$directory/meta.properties" ] || [ -L "$directory/meta.properties" ] ||
                ! names=$(inside "$directory" echo); then
                state=unreadable
            elif [ -n "$names" ]; then
                state=unformatted
            elif (export directory && is_unmounted); then
                state=unmounted
            else
                state=empty
            fi
            node=$(value node)
            printf '%s\t%s\t%s\t%s\t%s\n' "$state" "${node:-$(value broker)}" "$(value cluster)" "$records" \
                "$(df -Pk -- "$directory" | awk 'NR == 2 && match($0, / +[0-9]+ +[0-9]+ +-?[0-9]+ +[0-9]+% +/) {
                    split(substr($0, RSTART, RLENGTH), numbers, " ")
                    printf "%d\t%s (%s)", numbers[4], substr($0, RSTART + RLENGTH), substr($0, 1, RSTART - 1) }')"
        done
        """#

    let path: String
    let nodeID: Int?
    /// Kafka before 2.4 does not record it.
    let clusterID: String?
    /// The partitions that have records, or whose records have expired, which leaves an empty segment at a later offset.
    let partitions: [String]
    let usedPercent: Int64?
    private let state: String?
    private let mount: String?

    /// Reads one line of the script's output.
    init(_ path: String, line: Substring) {
        let fields = line.split(separator: "\t", omittingEmptySubsequences: false)
        func field(_ index: Int) -> String? {
            fields.dropFirst(index).first.flatMap { $0.isEmpty ? nil : $0.prefix(200).printable }
        }
        self.path = path
        self.state = field(0)
        self.nodeID = field(1).flatMap { Int($0) }
        self.clusterID = field(2)
        self.partitions = fields.dropFirst(3).first?.split(separator: " ").map(String.init) ?? []
        self.usedPercent = field(4).flatMap { Int64($0) }
        self.mount = field(5)
    }

    /// Compares the directory with the ids that it should have.
    func content(nodeID: Int?, clusterID: String?) -> Content {
        switch self.state {
        case "formatted": break
        case "empty": return .empty
        // A wrong path or a disk that is not mounted looks the same as a new disk, and its data may still exist.
        case "missing": return .unknown("does not exist (mount its disk, or create the directory on a new disk)")
        case "unmounted": return .unknown("is empty, and /etc/fstab has a disk for it that is not mounted")
        case "unformatted": return .unknown("has partitions but no meta.properties")
        default: return .unknown("cannot be read (check the disk, and the rights of the SSH user)")
        }
        guard let foundNode = self.nodeID else {
            return .unknown("has no node id in its meta.properties")
        }
        if let nodeID, foundNode != nodeID {
            return .unknown("belongs to node \(foundNode), not to node \(nodeID)")
        }
        if let clusterID, let foundCluster = self.clusterID, foundCluster != clusterID {
            return .unknown("belongs to cluster '\(foundCluster)', not to '\(clusterID)'")
        }
        return .own
    }

    func sentence(for content: Content) -> String {
        let disk = self.usedPercent.map { ", on \(self.mount ?? "a disk") with \($0) % used" } ?? ""
        return switch content {
        case .own: "\(self.path) has its data\(disk)"
        case .empty: "\(self.path) is empty\(disk)"
        case .unknown(let reason): "\(self.path) \(reason)"
        }
    }
}
