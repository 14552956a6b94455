// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Glibc
import SystemPackage

/// The local machine's identity and clock, in the form that receipts record.
enum ThisMachine {
    /// The boot id.
    ///
    /// It is empty without `/proc`, in which case receipts cannot be kept.
    static let boot = text(ofFile: "/proc/sys/kernel/random/boot_id").map { String($0.prefix { $0 != "\n" }) } ?? ""

    /// The time since boot, including suspend.
    static var now: HostMoment {
        var time = timespec()
        clock_gettime(CLOCK_BOOTTIME, &time)
        let sinceBoot = Duration(
            secondsComponent: Int64(time.tv_sec),
            attosecondsComponent: Int64(time.tv_nsec) * 1_000_000_000
        )
        return HostMoment(boot: self.boot, sinceBoot: sinceBoot)
    }

    /// The start time of this process, in clock ticks.
    static let ownStartTick = process("self")?.birth ?? 0

    struct Process {
        let state: Substring
        let session: pid_t
        let birth: Int64
    }

    /// `pid (name) state parent group session …`; the name may hold anything, brackets included.
    static func process(_ number: String) -> Process? {
        guard let text = self.text(ofFile: "/proc/\(number)/stat"), let bracket = text.lastIndex(of: ")") else {
            return nil
        }
        let fields = text[text.index(after: bracket)...].split(separator: " ")
        guard fields.count > 19, let session = pid_t(fields[3]), let birth = Int64(fields[19]) else {
            return nil
        }
        return Process(state: fields[0], session: session, birth: birth)
    }

    private static func text(ofFile path: String) -> String? {
        guard let file = try? FileDescriptor.open(FilePath(path), .readOnly, options: .closeOnExec) else {
            return nil
        }
        defer { try? file.close() }
        var bytes = [UInt8](repeating: 0, count: 1_024)
        guard let count = try? bytes.withUnsafeMutableBytes({ try file.read(into: $0) }) else {
            return nil
        }
        return String(decoding: bytes.prefix(count), as: UTF8.self)
    }

    /// Returns the names in a directory, or `nil` if it cannot be read.
    static func names(in path: String) -> [String]? {
        guard let directory = opendir(path) else {
            return nil
        }
        defer { closedir(directory) }
        var names: [String] = []
        while let entry = readdir(directory) {
            names.append(
                withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                    pointer.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
                }
            )
        }
        return names
    }
}
