// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

extension ConfigurationReader {
    /// Reads `cluster.zookeeper_chroot`; `nil` if Kafka's znodes are at the root.
    func zookeeperChroot(_ reader: inout MappingReader) -> String? {
        guard let text = reader.text("zookeeper_chroot") else {
            return nil
        }
        guard text.value.hasPrefix("/") else {
            self.sink.report(.relativeChroot(text.value, at: text.span))
            return nil
        }
        // ZooKeeper rejects paths with an empty segment, such as one with a trailing slash.
        let path = text.value.split(separator: "/").map { "/\($0)" }.joined()
        return path.isEmpty ? nil : path
    }
}

extension Diagnostic {
    fileprivate static func relativeChroot(_ path: String, at span: SourceSpan) -> Self {
        var diagnostic = Self.relativeDirectory("zookeeper_chroot", path, at: span)
        diagnostic.help = "'zookeeper_chroot' is the path at the end of Kafka's zookeeper.connect, such as /kafka"
        return diagnostic
    }
}
