// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration

/// Makes the silences of one store in Alertmanager equal to its holds.
///
/// It recognizes its silences by their author, so it stores nothing, and a crash leaves nothing to recover.
struct AlertmanagerSilences {
    struct Failure: Error {
        let text: String
    }

    private struct Silence {
        let pattern: String
        let comment: String
        let endsAt: String
    }

    /// A run's silence ends two to three of these periods ahead, so that it does not outlast a dead engine for long.
    static let renewal = Milliseconds.minutes(5)
    private static let timeout = Duration.seconds(4)
    private static let responseLimit = 16 << 20

    let settings: AlertmanagerSettings
    /// The name that tells the silences of this store from all others.
    let author: String
    let transfer: CurlTransfer

    /// Updates the silences, and returns the ids of those that remain.
    @discardableResult
    func update(to holds: [Hold], in inventory: Inventory, at now: Instant) async throws(Failure) -> Set<String> {
        var ids: Set<String> = []
        guard let listed = try await self.send("GET", "silences").arrayValue else {
            throw Failure(text: "its answer is not a list of silences")
        }
        var existing = listed.filter {
            $0["createdBy"]?.stringValue == self.author && $0["status"]?["state"] != "expired"
        }
        for wanted in holds.compactMap({ self.silence(for: $0, in: inventory, at: now) }) {
            let known = existing.firstIndex {
                $0["comment"]?.stringValue == wanted.comment
                    && $0["matchers"]?[0]?["value"]?.stringValue == wanted.pattern
                    && $0["matchers"]?[0]?["name"]?.stringValue == self.settings.label
            }.map { existing.remove(at: $0) }
            var id = known?["id"]
            if known?["endsAt"]?.stringValue != wanted.endsAt {
                id = try await self.send("POST", "silences", self.body(of: wanted, replacing: known, at: now))[
                    "silenceID"
                ]
            }
            ids.formUnion(id?.stringValue.map { [$0] } ?? [])
        }
        for id in existing.compactMap({ $0["id"]?.stringValue }) where id.allSatisfy({ $0.isHexDigit || $0 == "-" }) {
            _ = try await self.send("DELETE", "silence/\(id)")
        }
        return ids
    }

    /// Returns the alerts that fire, and the time at which the server that lists them was started.
    func firingAlerts() async throws(Failure) -> (alerts: [JSON], startedAt: String) {
        guard let alerts = try await self.send("GET", "alerts").arrayValue,
            let startedAt = try await self.send("GET", "status")["uptime"]?.stringValue
        else {
            throw Failure(text: "its answer is not a list of alerts")
        }
        return (alerts, startedAt)
    }

    private func silence(for hold: Hold, in inventory: Inventory, at now: Instant) -> Silence? {
        let nodes = inventory.nodes.filter { hold.nodes.contains($0.name) }
        guard hold.isActive(at: now), !nodes.isEmpty else {
            return nil
        }
        // Prometheus writes an IPv6 address in brackets.
        let values = nodes.map {
            self.settings.match == .name ? $0.name.text : WebURL.isIPv6($0.host) ? "[\($0.host)]" : $0.host
        }
        let period = Self.renewal.count
        return Silence(
            pattern: "(\(Set(values).sorted().map(Self.escaped).joined(separator: "|")))(:[0-9]+)?",
            comment: hold.text(at: now),
            endsAt: Self.time(hold.until?.milliseconds ?? (now.milliseconds / period + 3) * period)
        )
    }

    private func body(of silence: Silence, replacing known: JSON?, at now: Instant) -> JSON {
        let matcher: JSON = [
            "name": .string(self.settings.label), "value": .string(silence.pattern), "isRegex": true, "isEqual": true,
        ]
        // A start in the past means now by Alertmanager's clock, which may be behind ours.
        let start = known?["startsAt"] ?? .string(Self.time(now.milliseconds - Self.renewal.count))
        let members = [
            JSONMember("matchers", .array([matcher])), JSONMember("startsAt", start),
            JSONMember("endsAt", .string(silence.endsAt)), JSONMember("createdBy", .string(self.author)),
            JSONMember("comment", .string(silence.comment)),
        ]
        return .object(members + (known?["id"].map { [JSONMember("id", $0)] } ?? []))
    }

    private func send(_ method: String, _ path: String, _ body: JSON? = nil) async throws(Failure) -> JSON {
        let base = self.settings.url.reveal()
        let request = HTTPRequest(
            method: method,
            url: "\(base.hasSuffix("/") ? String(base.dropLast()) : base)/api/v2/\(path)",
            headers: [HTTPHeader("Content-Type", "application/json")],
            body: body?.bytes,
            timeout: Self.timeout,
            responseLimit: Self.responseLimit,
            tls: self.settings.tls,
            proxy: .environment
        )
        let response: HTTPResponse
        do {
            response = try await self.transfer.perform(request)
        } catch {
            throw Failure(text: error.message)
        }
        guard (200..<300).contains(response.status) else {
            let text = String(decoding: response.body, as: UTF8.self).plainLine.prefix(200)
            throw Failure(text: "status \(response.status): \(text)")
        }
        return (try? JSON(parsing: response.body, limits: .ofStoredData)) ?? .null
    }

    private static func escaped(_ text: String) -> String {
        text.map { #"\.+*?()|[]{}^$"#.contains($0) ? "\\\($0)" : "\($0)" }.joined()
    }

    static func time(_ milliseconds: Int64) -> String {
        CivilDateTime(unixMilliseconds: milliseconds).rfc3339
    }
}
