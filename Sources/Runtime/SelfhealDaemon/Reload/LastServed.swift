// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunVocabulary
import SelfhealConfiguration

/// The file with the runbooks that this instance last served, for a start at which one of them has errors.
///
/// It has nothing of the configuration, so a start never brings back a removed person or secret.
struct LastServed {
    private let path: String

    init(of configuration: SelfhealConfiguration) {
        self.path = "\(configuration.storeDirectory)/served-runbooks.json"
    }

    /// Returns `nil` at a first start, or if the file is damaged.
    func read() -> [FileSnapshot.Runbook]? {
        guard let file = fopen(self.path, "re") else {
            return nil
        }
        defer { fclose(file) }
        var status = stat()
        guard fstat(fileno(file), &status) == 0 else {
            return nil
        }
        var bytes = [UInt8](repeating: 0, count: status.st_size)
        _ = fread(&bytes, 1, bytes.count, file)
        return FileSnapshot(bytes: bytes)?.runbooks
    }

    /// Replaces the file atomically, and returns the reason if that fails.
    func write(_ runbooks: [FileSnapshot.Runbook]) -> String? {
        var snapshot = FileSnapshot()
        snapshot.runbooks = runbooks
        let (bytes, temporary) = (snapshot.bytes, "\(self.path).new")
        let file = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0o600)
        defer { close(file) }
        guard file >= 0, Glibc.write(file, bytes, bytes.count) == bytes.count, fsync(file) == 0,
            rename(temporary, self.path) == 0
        else {
            return "cannot write \(self.path): \(String(cString: strerror(errno)).lowercased())"
        }
        return nil
    }
}
