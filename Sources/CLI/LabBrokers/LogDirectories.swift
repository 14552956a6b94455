// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation

/// The log directories of a stand-in broker.
struct LogDirectories {
    let setting: StandInSetting

    /// Writes `meta.properties` into each directory that lacks it.
    func format() {
        let text = "version=1\ncluster.id=\(self.setting.clusterID)\nnode.id=\(self.setting.id)\n"
        for path in self.setting.logDirectories.map({ "\($0)/meta.properties" }) where access(path, F_OK) != 0 {
            // A directory that takes no write is reported by `failed`.
            try? text.write(toFile: path, atomically: true, encoding: .utf8)
        }
    }

    func createPartitions() {
        guard !self.setting.logDirectories.isEmpty else {
            return
        }
        for partition in self.setting.assignments where partition.replicas.contains(self.setting.id) {
            mkdir("\(self.setting.logDirectories[partition.directory])/\(partition.topic)-\(partition.index)", 0o700)
        }
    }

    /// The indices of the directories that failed earlier, or in which a write fails now.
    func failed(besides earlier: [Int]) -> [Int] {
        self.setting.logDirectories.indices.filter { index in
            earlier.contains(index) || !Self.takesWrite(self.setting.logDirectories[index])
        }
    }

    /// Deletes the segments that are older than their topic's retention; Kafka does not clean a failed directory.
    func applyRetention(except failed: [Int]) {
        guard !self.setting.logDirectories.isEmpty else {
            return
        }
        for partition in self.setting.assignments where !failed.contains(partition.directory) {
            guard let retention = self.setting.hall.retention(of: partition.topic) else {
                continue
            }
            let directory = "\(self.setting.logDirectories[partition.directory])/\(partition.topic)-\(partition.index)"
            for name in (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
            where name.hasSuffix(".log") {
                if let age = BrokerRegistry.age(of: "\(directory)/\(name)"), age > retention {
                    unlink("\(directory)/\(name)")
                }
            }
        }
    }

    private static func takesWrite(_ directory: String) -> Bool {
        let path = "\(directory)/.write-check"
        let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else {
            return false
        }
        defer {
            close(descriptor)
            unlink(path)
        }
        return write(descriptor, "x", 1) == 1
    }
}
