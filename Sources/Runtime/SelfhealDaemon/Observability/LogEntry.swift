// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// One entry in the daemon's log.
package struct LogEntry: Hashable, Sendable {
    package enum Level: String, Hashable, Sendable {
        case trace
        case debug
        case info
        case warning
        case error
    }

    package var at: Instant
    package var level: Level
    /// The searchable event name, such as `health` or `run_began`.
    package var event: String
    package var message: String
    /// The fields that identify its subject, such as `node`, `runbook` and `run`.
    package var subject: [JSONMember]

    package init(at: Instant, level: Level, event: String, message: String, about subject: [JSONMember] = []) {
        self.at = at
        self.level = level
        self.event = event
        self.message = message
        self.subject = subject
    }

    /// One line of JSON without a line ending.
    ///
    /// `at` is in Unix milliseconds.
    package var json: String {
        let head = [
            JSONMember("at", .int(self.at.milliseconds)), JSONMember("level", .string(self.level.rawValue)),
            JSONMember("event", .string(self.event)),
        ]
        return JSON.object(head + self.subject + [JSONMember("message", .string(self.message))]).text
    }

    /// Parses the format of ``json``, and fails for any other text.
    package init?(json text: String) {
        guard let json = try? JSON(parsing: text), let members = json.members, let at = json["at"]?.intValue,
            let level = json["level"]?.stringValue.flatMap(Level.init), let event = json["event"]?.stringValue,
            let message = json["message"]?.stringValue
        else {
            return nil
        }
        let own: Set = ["at", "level", "event", "message"]
        let subject = members.filter { !own.contains($0.name) }
        self.init(at: Instant(milliseconds: at), level: level, event: event, message: message, about: subject)
    }
}
