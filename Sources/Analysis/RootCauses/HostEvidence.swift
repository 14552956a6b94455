// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// The read-only script that examines a Linux host, and the parser of its output.
package struct HostEvidence {
    /// The age in minutes up to which an OOM kill or a modified file counts as recent.
    private static let recentMinutes: Int64 = 60

    /// Each line of its output starts with a keyword; a line is missing if its source cannot be read.
    private static let script = #"""
        LC_ALL=C; export LC_ALL; unset GREP_OPTIONS; PATH=$PATH:/usr/sbin:/sbin
        exec 2>/dev/null
        host=$1 port=$2 minutes=$3; shift 3
        usage() {
            df -P -- "$2" | sed -n "2s/^/$1 /p"
            df -Pi -- "$2" | sed -n '2s/^/inodes /p'
        }
        sed 's/^/uptime /' /proc/uptime
        sed 's/^/load /' /proc/loadavg
        echo "processors $(getconf _NPROCESSORS_ONLN || nproc)"
        grep -E '^Mem(Total|Available):' /proc/meminfo
        if [ "$port" != 0 ] && [ -r /proc/net/tcp ]; then
            # Nodes with different loopback addresses share a host, and often a port. An address has its last byte first.
            sockets=$(cat /proc/net/tcp /proc/net/tcp6 | awk -v host="$host" -v port="$port" '
                BEGIN { split(host, byte, "."); own = sprintf("%02X%02X%02X7F", byte[4], byte[3], byte[2]) }
                $4 != "0A" || $2 !~ sprintf(":%04X$", port) { next }
                { address = $2; sub(/:.*/, "", address); sub(/^0000000000000000FFFF0000/, "", address) }
                host !~ /^127\./ || address !~ /^......7F$/ || address == "0100007F" || address == own { print $10 }')
            echo "listeners $(printf %s "$sockets" | grep -c .)"
            pid=$(for inode in $sockets; do
                find /proc/[0-9]*/fd -maxdepth 1 -lname "socket:\[$inode\]" -print -quit | grep . && break
            done | cut -d / -f 3)
            if [ -n "$pid" ] && [ -r "/proc/$pid/fd" ]; then
                echo "pid $pid"
                echo "files $(ls "/proc/$pid/fd" | wc -l)"
                grep '^State:' "/proc/$pid/status"
                sed -n 's/^Max open files/limit/p' "/proc/$pid/limits"
            fi
        fi
        log=$(dmesg) || log=$(journalctl -k -q -n 5000 -o short-monotonic)
        if [ -n "$log" ] || grep -q '^oom_kill 0$' /proc/vmstat; then
            echo kernel_log
            printf '%s\n' "$log" | grep 'Killed process' | tail -n 10 | sed 's/^/oom /'
        fi
        for word; do
            path=${word#*:}
            case $word in
                data:*) usage data "$path" ;;
                *) [ -r "$path" ] || continue
                   echo configuration
                   case $path in /*) ;; *) path=./$path ;; esac
                   find -H "$path" -maxdepth 3 -type f -mmin "-$minutes" | head -n 10 | sed 's/^/changed /' ;;
            esac
        done
        awk '$3 ~ /^(ext[234]|xfs|btrfs|zfs)$/ && $4 ~ /^rw/ && !seen[$1]++ { print $2 }' /proc/mounts | head -n 30 |
            while read -r path; do usage disk "$(printf %b "$path")"; done
        awk '{ options[$2] = $4 } END { for (path in options) if (options[path] ~ /^ro(,|$)/) print "ro", path }' /proc/mounts
        exit 0
        """#

    /// Returns the command for an `ssh` probe; `port` is 0 if the node has none.
    package static func command(for node: Node, in inventory: Inventory, port: Int, configPaths: [String]) -> [String] {
        let services = inventory.traits(of: node).compactMap(\.service) + node.services.map(\.name) + node.roles
        // The files of `kafka_controller` are under `kafka`.
        let names = Set(services + services.map { String($0.prefix { $0 != "_" }) }).filter { !$0.isEmpty }
        let usual = names.sorted().flatMap { name in
            [
                "/etc/\(name)", "/etc/default/\(name)", "/etc/systemd/system/\(name).service",
                "/etc/systemd/system/\(name).service.d", "/opt/\(name)/conf", "/opt/\(name)/config",
            ]
        }
        return ["sh", "-c", self.script, "diagnose", node.host, "\(port)", "\(self.recentMinutes)"]
            + [node.dataDir, node.logDir].compactMap { $0.map { "data:\($0)" } }
            + (configPaths + usual).map { "configuration:\($0)" }
    }

    /// Returns the facts of a host that was not examined.
    package static func missing(hasSSH: Bool, because problem: String) -> [String: Fact] {
        var facts = DiagnosisFacts.unknown(["host", "process"], because: "no host evidence: \(problem)")
        facts["host.has_ssh"] = .bool(hasSSH)
        facts["host.reachable"] = .bool(false)
        facts["host.problem"] = .string(problem)
        return facts
    }

    /// The rest of each line, by its keyword.
    private var lines: [Substring: [Substring]] = [:]

    package init(output: String) {
        for line in output.split(separator: "\n") {
            let keyword = line.prefix { !$0.isWhitespace }
            self.lines[keyword, default: []].append(line.dropFirst(keyword.count).drop(while: \.isWhitespace))
        }
    }

    package var facts: [String: Fact] {
        var facts = DiagnosisFacts.unknown(["host"], because: "the host did not report it")
        facts.merge(self.processFacts) { $1 }
        facts["host.has_ssh"] = .bool(true)
        facts["host.reachable"] = .bool(true)
        facts["host.problem"] = .string("")
        for (name, usages) in [("disk", self.usages("data") + self.usages("disk")), ("inodes", self.usages("inodes"))] {
            if let fullest = usages.max(by: { $0.percent < $1.percent }) {
                facts["host.\(name)_used_percent"] = .int(fullest.percent)
                facts["host.\(name)_path"] = .string(fullest.mount)
            }
        }
        let data = Set(self.usages("data").map(\.mount))
        let readOnly = (self.lines["ro"] ?? []).map { String($0).replacing(#"\040"#, with: " ") }
        facts["host.read_only_paths"] =
            data.isEmpty
            ? .unknown("the node has no readable 'data_dir'") : .strings(data.intersection(readOnly).sorted())
        if let available = self.number("MemAvailable:"), let total = self.number("MemTotal:"), total >= 1 {
            facts["host.memory_available_percent"] = .int(Int64(available * 100 / total))
        }
        if let load = self.number("load"), let processors = self.number("processors"), processors >= 1 {
            facts["host.load_percent"] = .int(Int64(load * 100 / processors))
        }
        if let uptime = self.number("uptime") {
            facts["host.uptime"] = .span(.seconds(Int64(uptime)))
        }
        facts["host.oom_killed"] =
            self.oomVictims.map { .strings($0) } ?? .unknown("the SSH user cannot read the kernel log")
        facts["host.changed_files"] =
            self.lines["configuration"] == nil
            ? .unknown("no configuration files were found; list them in 'diagnosis.config_paths'")
            : .strings(Array(Set((self.lines["changed"] ?? []).map { String($0.prefix(200)) }).sorted().prefix(10)))
        return facts
    }

    private var processFacts: [String: Fact] {
        guard let listeners = self.number("listeners") else {
            let reason = "the node has no port to examine"
            return DiagnosisFacts.unknown(["process"], because: reason).merging(["host.listening": .unknown(reason)]) {
                $1
            }
        }
        let reason = listeners == 0 ? "no process listens" : "the SSH user cannot find the process in /proc"
        var facts = DiagnosisFacts.unknown(["process"], because: reason)
        facts["host.listening"] = .bool(listeners > 0)
        for (keyword, name) in [("pid", "pid"), ("files", "open_files"), ("limit", "open_files_limit")] {
            if let number = self.number(keyword[...]) {
                facts["process.\(name)"] = .int(Int64(number))
            }
        }
        if let state = self.lines["State:"]?.first?.first {
            facts["process.stopped"] = .bool(state == "T" || state == "t")
        }
        return facts
    }

    /// Reads lines such as `[ 8123.4] Out of memory: Killed process 4711 (java) total-vm:…`.
    private var oomVictims: [String]? {
        guard self.lines["kernel_log"] != nil, let uptime = self.number("uptime") else {
            return nil
        }
        return (self.lines["oom"] ?? []).prefix(10).compactMap { line in
            guard let moment = Double(line.drop { !$0.isNumber }.prefix { $0.isNumber || $0 == "." }),
                uptime - moment <= Double(Self.recentMinutes * 60), let words = line.firstRange(of: "Killed process ")
            else {
                return nil
            }
            let rest = line[words.upperBound...].prefix(100)
            let name = rest.drop { $0 != "(" }.dropFirst().prefix { $0 != ")" }
            return "\(name) (pid \(rest.prefix(while: \.isNumber)))"
        }
    }

    /// The number at the start of a line, if it is plausible.
    private func number(_ keyword: Substring) -> Double? {
        let number = self.lines[keyword]?.first.flatMap { Double($0.prefix { !$0.isWhitespace }) }
        return number.flatMap { (0...1e13).contains($0) ? $0 : nil }
    }

    /// Reads lines of `df -P`, in which a file system without a limit has no percentage.
    private func usages(_ keyword: Substring) -> [(percent: Int64, mount: String)] {
        (self.lines[keyword] ?? []).compactMap { line in
            let words = line.split(separator: " ").drop { !$0.hasSuffix("%") }
            let mount = String(words.dropFirst().joined(separator: " ").prefix(200))
            return words.first.flatMap { Int64($0.dropLast()) }.map { ($0, mount) }
        }
    }
}
