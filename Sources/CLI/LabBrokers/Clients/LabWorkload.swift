// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation

/// A producer or consumer of numbered records, which follows the address in a file as clients follow a DNS name.
///
/// It logs one line for each record: the number, the time in Unix milliseconds, and the address.
package final class LabWorkload {
    private let bootstrapFile: String
    private let log: FileHandle
    private let topic: String
    private let timeoutSeconds: Int
    private var client: LabClient?
    private var number = 0

    package init(
        bootstrapFile: String,
        log path: String,
        topic: String,
        timeoutSeconds: Int = 2
    ) throws(LabClient.Failure) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else {
            throw LabClient.Failure(description: "'\(path)' cannot be opened: \(String(cString: strerror(errno)))")
        }
        self.bootstrapFile = bootstrapFile
        self.log = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        self.topic = topic
        self.timeoutSeconds = timeoutSeconds
    }

    /// Runs a step until the process ends, and reports each failure that differs from the previous one.
    package static func loop(
        everyMilliseconds interval: Int,
        report: (String) -> Void,
        _ step: () throws -> Void
    ) -> Never {
        var last: String?
        while true {
            do {
                try step()
                last = nil
            } catch {
                if last != "\(error)" { report("\(error)") }
                last = "\(error)"
            }
            Thread.sleep(forTimeInterval: Double(interval) / 1_000)
        }
    }

    /// Writes the next number, which is never sent again, and logs it if it is acknowledged.
    ///
    /// The record's key has `padding` bytes.
    package func produce(padding: Int = 0) throws(LabClient.Failure) {
        let client = try self.connect()
        self.number += 1
        let partition = Int32(self.number % (client.leaders[self.topic]?.count ?? 1))
        let value = "\(self.number)"
        let record = StoredRecord(
            time: LabClient.now,
            key: Array(repeating: 0, count: padding),
            value: Array(value.utf8)
        )
        try client.produce([record], to: self.topic, partition)
        try self.write([value], client)
    }

    /// Reads from the group's committed offsets, logs the records, and commits.
    ///
    /// With `byName` it does not read the topic's mirrored copies. With `fromEnd` it begins at the end of a partition
    /// in which the group has no offset.
    package func consume(as group: String, byName: Bool = false, fromEnd: Bool = false) throws(LabClient.Failure) {
        let client = try self.connect()
        let committed = try client.committed(by: group)
        for (topic, partitions) in client.leaders
        where topic == self.topic || !byName && topic.hasSuffix(".\(self.topic)") {
            for index in partitions.keys.sorted() {
                if fromEnd, committed[topic]?[index] == nil {
                    try client.commit(client.end(of: topic, index), of: topic, index, for: group)
                    continue
                }
                let records = try client.fetch(topic, index, from: committed[topic]?[index] ?? 0)
                guard let last = records.last else { continue }
                try self.write(records.map { String(decoding: $0.value, as: UTF8.self) }, client)
                try client.commit(last.offset + 1, of: topic, index, for: group)
            }
        }
    }

    private func connect() throws(LabClient.Failure) -> LabClient {
        let text = (try? String(contentsOfFile: self.bootstrapFile, encoding: .utf8)) ?? ""
        guard let address = KafkaListenerAddress(text.prefix { !$0.isWhitespace && $0 != "," }) else {
            throw LabClient.Failure(description: "'\(self.bootstrapFile)' does not begin with ADDRESS:PORT")
        }
        let client =
            self.client.flatMap { $0.bootstrap == address ? $0 : nil }
            ?? LabClient(address, timeoutSeconds: self.timeoutSeconds)
        self.client = client
        try client.refresh()
        return client
    }

    private func write(_ values: [String], _ client: LabClient) throws(LabClient.Failure) {
        let lines = values.map { "\($0) \(LabClient.now) \(client.bootstrap.text)\n" }
        do {
            try self.log.write(contentsOf: Data(lines.joined().utf8))
        } catch {
            throw LabClient.Failure(description: "the log cannot be written: \(error)")
        }
    }
}
