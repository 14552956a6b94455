// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunReports

/// Reads a process's use of memory and CPU from `/proc`, which works even if the process hangs.
package struct ProcessUsage: Sendable {
    private let directory: String

    /// Reads another process, or this one for `nil`.
    package init(of process: Int32? = nil) {
        self.directory = "/proc/\(process.map { String($0) } ?? "self")"
    }

    /// The resident memory, or 0 if it cannot be read.
    package var residentBytes: Int {
        let pages = Self.text(of: "\(self.directory)/statm").split(separator: " ").dropFirst().first
        return (pages.flatMap { Int($0) } ?? 0) * sysconf(Int32(_SC_PAGESIZE))
    }

    /// The resident memory without the pages of files, such as the program itself, or 0 if it cannot be read.
    package var allocatedBytes: Int {
        let pages = Self.text(of: "\(self.directory)/statm").split(separator: " ").prefix(3).compactMap { Int($0) }
        return pages.count == 3 ? (pages[1] - pages[2]) * sysconf(Int32(_SC_PAGESIZE)) : 0
    }

    /// A table of the CPU time of the live threads by name, and of the whole process.
    package var cpuTable: String {
        var groups: [String: (threads: Int, ticks: Int)] = [:]
        for thread in self.threads {
            if let (name, ticks) = Self.cpu(in: "\(self.directory)/task/\(thread)/stat") {
                let group = groups[name] ?? (threads: 0, ticks: 0)
                groups[name] = (group.threads + 1, group.ticks + ticks)
            }
        }
        func seconds(_ ticks: Int) -> String {
            "\(Double(ticks) / Double(sysconf(Int32(_SC_CLK_TCK))))s"
        }
        var table = TextTable(["THREAD", "COUNT", "CPU"])
        for (name, group) in groups.sorted(by: { ($1.value.ticks, $0.key) < ($0.value.ticks, $1.key) }) {
            table.add([name, "\(group.threads)", seconds(group.ticks)])
        }
        table.add(["whole process", "", seconds(Self.cpu(in: "\(self.directory)/stat")?.ticks ?? 0)])
        return table.text
    }

    private var threads: [Int] {
        guard let directory = opendir("\(self.directory)/task") else {
            return []
        }
        defer { closedir(directory) }
        var threads: [Int] = []
        while let entry = readdir(directory) {
            let name = withUnsafeBytes(of: entry.pointee.d_name) {
                String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
            }
            if let thread = Int(name) {
                threads.append(thread)
            }
        }
        return threads
    }

    /// Parses a `stat` file, in which the user and system times are the 12th and 13th fields after the name.
    private static func cpu(in path: String) -> (name: String, ticks: Int)? {
        let text = self.text(of: path)
        guard let start = text.firstIndex(of: "("), let end = text.lastIndex(of: ")"), start < end else {
            return nil
        }
        let times = text[end...].dropFirst().split(separator: " ").dropFirst(11).prefix(2)
        return (String(text[start..<end].dropFirst()), times.compactMap { Int($0) }.reduce(0, +))
    }

    private static func text(of path: String) -> String {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else {
            return ""
        }
        defer { close(file) }
        var buffer = [UInt8](repeating: 0, count: 2_048)
        let count = buffer.withUnsafeMutableBytes { read(file, $0.baseAddress, $0.count) }
        return String(decoding: buffer.prefix(max(count, 0)), as: UTF8.self)
    }
}
