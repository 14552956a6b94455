// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Glibc

/// Checks the Kafka distribution that the user supplies.
package enum KafkaDistribution {
    private static let scripts = [
        "kafka-server-start.sh", "kafka-run-class.sh", "kafka-storage.sh", "kafka-topics.sh",
        "kafka-verifiable-producer.sh", "kafka-console-consumer.sh",
    ]

    /// Returns the absolute path of the distribution, or throws an error that names what is wrong with it.
    package static func check(_ path: String, for mode: KafkaSetup.Mode) throws(LabError) -> String {
        func refusal(_ reason: String) -> LabError {
            LabError(
                .badOption,
                "'\(path)' is not an unpacked Kafka distribution: \(reason). Download a binary release from "
                    + "https://kafka.apache.org/downloads, unpack it, and name the directory that contains bin and libs"
            )
        }
        guard let resolved = realpath(path, nil) else {
            throw refusal(Files.reason())
        }
        let home = String(cString: resolved)
        free(resolved)
        guard Files.exists("\(home)/.") else {
            throw refusal("it is not a directory")
        }
        if let missing = Self.scripts.first(where: { access("\(home)/bin/\($0)", X_OK) != 0 }) {
            throw refusal("bin/\(missing) is missing or not executable")
        }
        // The broker's jar is named like kafka_2.13-3.9.0.jar.
        let jar = Files.names(in: "\(home)/libs").first { $0.hasPrefix("kafka_") && $0.hasSuffix(".jar") }
        guard let jar else {
            throw refusal("libs/kafka_*.jar is missing, as it is in a source release")
        }
        guard !home.contains(where: { $0.isWhitespace || !$0.isASCII || $0 == "$" }) else {
            throw LabError(
                .badOption,
                "the path '\(home)' contains a space, a '$' or a non-ASCII character; move the Kafka distribution"
            )
        }
        let major = jar.split(separator: "-").dropFirst().first.flatMap { Int($0.prefix { $0 != "." }) }
        if mode == .zookeeper, let major, major >= 4 {
            throw LabError(
                .badOption,
                "'\(path)' is Kafka \(major), which does not support ZooKeeper; use --mode kraft or --mode combined"
            )
        }
        return home
    }
}
