// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunVocabulary

/// A short text that a daemon leaves for the next one on its machine, also when the store cannot be written.
///
/// It is the target of a symbolic link, which needs no block of a full disk. If the store's directory cannot be used, it
/// lies in a private directory under `/tmp`.
package struct LocalMarker: Sendable {
    private let path: String
    private let spareDirectory: String
    private let sparePath: String

    package init(_ name: String, beside store: String) {
        let digest = ContentDigest(of: Array(store.absolutePath.utf8)).hexadecimal.prefix(16)
        self.spareDirectory = "/tmp/selfheal-markers-\(geteuid())"
        (self.path, self.sparePath) = ("\(store)/\(name)", "\(self.spareDirectory)/\(digest)-\(name)")
    }

    private var hasSpareDirectory: Bool {
        var status = stat()
        return lstat(self.spareDirectory, &status) == 0 && status.st_uid == geteuid()
            && status.st_mode == S_IFDIR | 0o700
    }

    /// `nil` if there is no marker, and empty for the plain file of version 0.4.0 and earlier.
    package var value: String? {
        for path in (self.hasSpareDirectory ? [self.sparePath] : []) + [self.path] {
            var bytes = [CChar](repeating: 0, count: Int(PATH_MAX))
            let count = readlink(path, &bytes, bytes.count)
            if count >= 0 || errno == EINVAL {
                return String(decoding: bytes.prefix(max(count, 0)).map { UInt8(bitPattern: $0) }, as: UTF8.self)
            }
        }
        return nil
    }

    package func set(_ value: String) {
        guard self.value != value else {
            return
        }
        self.remove()
        if symlink(value, self.path) != 0, mkdir(self.spareDirectory, 0o700) == 0 || self.hasSpareDirectory {
            symlink(value, self.sparePath)
        }
    }

    package func remove() {
        unlink(self.path)
        if self.hasSpareDirectory {
            unlink(self.sparePath)
        }
    }
}
