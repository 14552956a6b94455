// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
package import RunVocabulary

/// Parses incoming alerts and webhooks.
///
/// The input is untrusted, so its size and depth are limited.
package enum AlertReader {
    /// The reason that a message was rejected, for the response to its sender.
    package struct Refusal: Error, Hashable, Sendable {
        package let message: String

        init(_ message: String) {
            self.message = message
        }
    }

    /// One message in Alertmanager's format, which is read in parts so that a large one needs little memory.
    ///
    /// `alerts`, `unwanted` and `refusals` describe the current part.
    package struct Message: Sendable {
        /// The firing alerts with a wanted name, and all resolved alerts.
        package var alerts: [Alert] = []
        /// The number of firing alerts with other names.
        package var unwanted = 0
        /// The name of the last of those.
        package var lastUnwanted: String?
        /// One entry for each alert that could not be read.
        package var refusals: [Refusal] = []
        /// The number of alerts that the sender left out (`truncatedAlerts`).
        package var truncated = 0

        fileprivate var unread: JSONSlice.Children
        fileprivate var readCount = 0
        fileprivate let groupStatus: String?
        fileprivate let now: Instant

        /// Replaces the current part with the next one, and returns whether there was one.
        package mutating func advance(wanting isWanted: (_ name: String) -> Bool) -> Bool {
            (self.alerts, self.unwanted, self.refusals) = ([], 0, [])
            self.lastUnwanted = nil
            var bytes = 0
            while bytes < AlertReader.partBytes, let alert = self.unread.next()?.value {
                do {
                    try AlertReader.read(alert, into: &self, wanting: isWanted)
                } catch {
                    self.refusals.append(error)
                }
                self.readCount += 1
                bytes += alert.byteCount
            }
            return bytes > 0
        }
    }

    /// The largest message in Alertmanager's format, in bytes.
    package static let messageBytes = 32 << 20
    /// The size at which a part of a message ends.
    private static let partBytes = 1 << 20
    package static let alertLimit = 100_000
    package static let depthLimit = 64
    package static let labelLimit = 256
    /// The limits for one label, and for all labels of an alert.
    package static let labelBytes = 4_096
    package static let allLabelBytes = 128 << 10
    private static let timestampBytes = 64
    /// Go programs write this for a time that is not set.
    private static let zeroTime = "0001-01-01T00:00:00"

    /// Reads a webhook message of Alertmanager or Grafana, or the bare array that Prometheus and vmalert send.
    ///
    /// Only `labels.alertname` is required. An unreadable alert does not affect the others. `now` is compared with `endsAt`.
    ///
    /// - Returns: The message with its first part.
    package static func alertmanager(
        _ body: [UInt8],
        at now: Instant,
        wanting isWanted: (_ name: String) -> Bool = { _ in true }
    ) throws(Refusal) -> Message {
        let json: JSONSlice
        do throws(JSONError) {
            // This accepts invalid UTF-8: a sender that cuts an annotation in the middle of a character must not lose its alerts.
            json = try JSONSlice(validating: body, limits: JSONLimits(bytes: self.messageBytes, depth: self.depthLimit))
        } catch {
            throw Refusal("cannot read the body: \(error)")
        }
        let fields = json.members(named: ["alerts", "status", "truncatedAlerts"])
        guard let alerts = json.elements ?? fields["alerts"]?.elements else {
            throw Refusal("the body must be a list of alerts, or an object with such a list in 'alerts'")
        }
        let count = alerts.count { _ in true }
        guard count <= self.alertLimit else {
            throw Refusal("\(count) alerts in one message; \(self.alertLimit) is the limit")
        }
        var message = Message(unread: alerts, groupStatus: fields["status"]?.shallow.stringValue, now: now)
        message.truncated = Int(min(max(fields["truncatedAlerts"]?.shallow.intValue ?? 0, 0), Int64(Int32.max)))
        _ = message.advance(wanting: isWanted)
        return message
    }

    /// Adds an alert to the current part; annotations and other fields are never decoded.
    private static func read(
        _ text: JSONSlice,
        into message: inout Message,
        wanting isWanted: (_ name: String) -> Bool
    ) throws(Refusal) {
        let place = "alerts[\(message.readCount)]"
        var fields = text.members(named: ["status", "startsAt", "endsAt", "labels"])
        var unread = fields.removeValue(forKey: "labels")?.members
        var (labels, labelCount) = ([JSONMember](), 0)
        while let (name, text) = unread?.next() {
            guard case let value = text.shallow, !value.isNull else {
                continue
            }
            labelCount += 1
            if labelCount <= self.labelLimit || name == "alertname" {
                labels.append(JSONMember(name, value))
            }
        }
        let alert = JSON.object(fields.map { JSONMember($0, $1.shallow) } + [JSONMember("labels", .object(labels))])
        guard let name = alert["labels"]?["alertname"]?.stringValue, !name.isEmpty else {
            throw Refusal("\(place): the label 'alertname' is missing or empty")
        }
        let isFiring = try self.isFiring(alert, groupStatus: message.groupStatus, at: message.now, place)
        if isFiring, !isWanted(name) {
            message.unwanted += 1
            message.lastUnwanted = name
        } else {
            try self.check(labelCount: labelCount, place)
            message.alerts.append(try self.alert(alert, named: name, isFiring: isFiring, at: message.now, place))
        }
    }

    /// Uses the alert's `status`, then its `endsAt`, then the status of its group.
    private static func isFiring(
        _ alert: JSON,
        groupStatus: String?,
        at now: Instant,
        _ place: String
    ) throws(Refusal) -> Bool {
        switch alert["status"]?.stringValue?.lowercased() {
        case "firing": return true
        case "resolved": return false
        case nil, "": return self.end(of: alert).map { now < $0 } ?? (groupStatus?.lowercased() != "resolved")
        default: throw Refusal("\(place): 'status' is neither \"firing\" nor \"resolved\"")
        }
    }

    private static func timestamp(_ key: String, of alert: JSON) -> String? {
        alert[key]?.stringValue.flatMap { $0.hasPrefix(self.zeroTime) ? nil : $0 }
    }

    private static func end(of alert: JSON) -> Instant? {
        self.timestamp("endsAt", of: alert).flatMap(CELTimestamp.init(parsing:)).map {
            Instant(milliseconds: $0.seconds * 1_000 + Int64($0.nanoseconds / 1_000_000))
        }
    }

    private static func alert(
        _ alert: JSON,
        named name: String,
        isFiring: Bool,
        at now: Instant,
        _ place: String
    ) throws(Refusal) -> Alert {
        var labels: [String: String] = [:]
        for member in alert["labels"]?.members ?? [] {
            switch member.value {
            case .string(let text): labels[member.name] = text
            case .int, .largeInt, .double, .bool: labels[member.name] = member.value.text
            case .null: break
            case .array, .object: throw Refusal("\(place): the label '\(member.name.prefix(60))' is not a string")
            }
        }
        try self.check(labels, place)
        let began = self.timestamp("startsAt", of: alert) ?? ""
        guard began.utf8.count <= self.timestampBytes, !began.utf8.contains(0) else {
            throw Refusal("\(place): 'startsAt' is not a valid timestamp")
        }
        var read = Alert(kind: .alert, name: name, labels: labels, isFiring: isFiring, began: began)
        if !isFiring {
            read.ended = String(self.timestamp("endsAt", of: alert)?.prefix(self.timestampBytes) ?? "")
        } else if let end = self.end(of: alert), now < end {
            read.validFor = end.elapsed(since: now)
        }
        return read
    }

    private static func check(labelCount: Int, _ place: String) throws(Refusal) {
        guard labelCount <= self.labelLimit else {
            throw Refusal("\(place): \(labelCount) labels; \(self.labelLimit) is the limit")
        }
    }

    static func check(_ labels: [String: String], _ place: String) throws(Refusal) {
        try self.check(labelCount: labels.count, place)
        guard labels.reduce(0, { $0 + $1.key.utf8.count + $1.value.utf8.count }) <= self.allLabelBytes else {
            throw Refusal("\(place): the labels are longer than \(self.allLabelBytes) bytes in total")
        }
        for (name, value) in labels.sorted(by: { $0.key < $1.key }) {
            guard name.utf8.count + value.utf8.count <= self.labelBytes else {
                throw Refusal(
                    "\(place): the label '\(name.prefix(60))' is longer than \(self.labelBytes) bytes"
                )
            }
            // The store keeps labels as text, which must not contain a zero byte.
            guard !name.utf8.contains(0), !value.utf8.contains(0) else {
                throw Refusal("\(place): the label '\(name.prefix(60).filter { $0 != "\0" })' contains a zero byte")
            }
        }
    }
}
