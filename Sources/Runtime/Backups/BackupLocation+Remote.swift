// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

extension BackupLocation {
    /// The types of mounts whose files are on other machines.
    private static let networkFileSystems = [
        "nfs", "nfs4", "cifs", "smb3", "ceph", "lustre", "afs", "fuse.sshfs", "fuse.glusterfs", "fuse.s3fs",
        "fuse.gcsfuse", "fuse.rclone", "fuse.ceph-fuse",
    ]

    /// Whether a backup that is written here leaves the machine: to a bucket, or to a network file system.
    package var isRemote: Bool {
        guard case .directory(let path) = self.kind else {
            return true
        }
        return Self.fileSystem(of: path).map(Self.networkFileSystems.contains) ?? false
    }

    /// Returns the type of the mount on which a directory is, or would be created.
    private static func fileSystem(of path: String) -> String? {
        guard let resolved = realpath(path, nil) else {
            let parent = Directory.parent(of: path)
            return parent == path ? nil : self.fileSystem(of: parent)
        }
        defer { free(resolved) }
        guard let mounts = fopen("/proc/self/mounts", "re") else {
            return nil
        }
        var (line, capacity): (UnsafeMutablePointer<CChar>?, Int) = (nil, 0)
        defer {
            free(line)
            fclose(mounts)
        }
        let directory = String(cString: resolved).replacing(" ", with: "\\040") + "/"
        var found: (point: Substring, type: String)?
        while getline(&line, &capacity, mounts) > 0, let text = line {
            let fields = String(cString: text).split(separator: " ")
            guard fields.count > 2, fields[1] == "/" || directory.hasPrefix("\(fields[1])/") else {
                continue
            }
            if fields[1].count >= found?.point.count ?? 0 {
                found = (fields[1], String(fields[2]))
            }
        }
        return found?.type
    }
}
