// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Glibc

/// Small file systems on the brokers' log directories, so that a disk can really fill up.
enum LogDisks {
    static func mount(_ path: String, mebibytes: Int) async throws(LabError) {
        try await ChildProcess.succeed(
            ["/bin/mount", "-t", "tmpfs", "-o", "size=\(mebibytes)m,mode=700,nosuid,nodev", "selfheal-lab", path],
            doing: "mounting a tmpfs on '\(path)'"
        )
    }

    /// Unmounts the lab's own file systems.
    ///
    /// The kernel's list is used, because a lab that failed to start has no record.
    static func unmountAll(of layout: Layout) async throws(LabError) {
        guard let resolved = realpath(layout.hosts, nil) else {
            return
        }
        let prefix = String(cString: resolved) + "/"
        free(resolved)
        for line in (Files.readText("/proc/self/mounts") ?? "").split(separator: "\n") {
            let fields = line.split(separator: " ").map(String.init)
            if fields.count > 1, fields[0] == "selfheal-lab", fields[1].hasPrefix(prefix) {
                try await ChildProcess.succeed(
                    ["/bin/umount", "--lazy", fields[1]],
                    doing: "unmounting '\(fields[1])'"
                )
            }
        }
    }
}
