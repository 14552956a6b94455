// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ProjectFiles
import RunbookSource
import RunbookYAML

/// The parts of an `infrastructure_assessment` questionnaire that matter for capacity.
struct Assessment {
    let brokers: Int
    let zookeepers: Int
    /// The available resources, if the file states them.
    let cores: Double?
    let memoryMegabytes: Double?
    let diskMegabytes: Double?

    private static let largest = 1_000_000.0

    /// Returns `nil` if the file is not an assessment; prints the first wrong value and exits with status 1.
    init?(path: String) throws {
        guard case .success(let bytes) = TextFile.readStored(path),
            let root = YAMLDocument.parse(path: path, bytes: bytes, features: .configuration).root?[
                "infrastructure_assessment"
            ]
        else {
            return nil
        }
        func number(_ section: String, _ key: String, isRequired: Bool = false) throws -> Double? {
            let node = root[section]?[key]
            guard node != nil || isRequired else {
                return nil
            }
            guard let value = node?.scalar.flatMap({ Double($0.text) }), (0...Self.largest).contains(value) else {
                let line = (node ?? root).span.start.line
                Terminal.printMessage(
                    "\(path):\(line): '\(section).\(key)' must be a number from 0 to \(Int(Self.largest))"
                )
                throw ExitCode.negativeResult
            }
            return value
        }
        self.brokers = Int(try number("kafka_cluster", "broker_count", isRequired: true) ?? 0)
        self.zookeepers = Int(try number("kafka_cluster", "zookeeper_count") ?? 0)
        self.cores = try number("resources", "cpu_cores")
        self.memoryMegabytes = try number("resources", "memory_gb").map { $0 * 1_024 }
        self.diskMegabytes = try number("resources", "disk_space_gb").map { $0 * 1_024 }
    }
}
