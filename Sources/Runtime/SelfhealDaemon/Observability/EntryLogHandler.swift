// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Logging
package import RunVocabulary

/// A swift-log handler that turns each message into a ``LogEntry``.
///
/// The metadata key `event` names the event, and the other keys become fields of the entry.
private struct EntryLogHandler: LogHandler {
    var metadata: Logger.Metadata = [:]
    var logLevel: Logger.Level = .info
    let clock: any WallClock
    let sink: @Sendable (LogEntry) -> Void

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { self.metadata[key] }
        set { self.metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        var fields = self.metadata.merging(event.metadata ?? [:]) { $1 }
        let name = fields.removeValue(forKey: "event")?.description ?? "log"
        let level: LogEntry.Level =
            switch event.level {
            case .trace: .trace
            case .debug: .debug
            case .info, .notice: .info
            case .warning: .warning
            case .error, .critical: .error
            }
        let members = fields.sorted { $0.key < $1.key }.map { JSONMember($0.key, JSONField($0.value).json) }
        self.sink(LogEntry(at: self.clock.now, level: level, event: name, message: "\(event.message)", about: members))
    }
}

/// A metadata value that keeps its JSON type.
private struct JSONField: CustomStringConvertible, Sendable {
    let json: JSON

    init(json: JSON) {
        self.json = json
    }

    init(_ value: Logger.Metadata.Value) {
        if case .stringConvertible(let field as JSONField) = value {
            self = field
        } else {
            self.json = .string(value.description)
        }
    }

    var description: String { self.json.stringValue ?? self.json.text }
}

extension Logger {
    /// Creates the daemon's logger; `sink` receives each entry and must not block.
    package init(clock: any WallClock, sink: @escaping @Sendable (LogEntry) -> Void) {
        self.init(label: "selfheal") { _ in EntryLogHandler(clock: clock, sink: sink) }
    }

    /// Logs a named event with fields that programs can read.
    package func log(_ level: Level, event: String, _ message: String, fields: [JSONMember]) {
        var metadata: Metadata = ["event": .string(event)]
        for field in fields {
            metadata[field.name] = .stringConvertible(JSONField(json: field.value))
        }
        self.log(level: level, "\(message)", metadata: metadata)
    }
}
