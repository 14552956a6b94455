// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunVocabulary

/// Turns the daemon's state, as releases up to 0.5.0 stored it, into its current shapes.
///
/// Each function leaves a value of the current shape as it is.
enum OldState {
    /// The oldest freeze was an object, with the others in its member `later`.
    static func freezes(_ old: JSON) -> JSON {
        old.members == nil ? old : .array([old.removing("later")] + (old["later"]?.arrayValue ?? []))
    }

    static func problems(_ snapshot: JSON) -> JSON {
        snapshot["problems"]?.arrayValue.map { snapshot.setting("problems", to: .array($0.map(self.problem))) }
            ?? snapshot
    }

    private static func problem(_ old: JSON) -> JSON {
        var problem = old.removing("recovered_nodes", "was_covered")
        if old["finding"]?["symptom"] == "(blind)" {
            problem = problem.removing("finding")
        }
        if let clock = old["outage"] {
            return problem.setting("outage", to: clock.removing("confirmed_at", "harm_since"))
        }
        guard old["key"]?["source"] == "node" else {
            return problem
        }
        // 0.2.0 stored only the time of an outage's report, which had the problem's severity.
        var clock: JSON = ["since": old["since"] ?? .null, "is_unplanned": false]
        if old["obstacle"]?["reported_at"] != nil, let severity = old["severity"], severity != "info" {
            clock = clock.setting("reported", to: severity)
            clock = severity == "critical" ? clock.setting("paged_harm", to: "degraded") : clock
        }
        return problem.setting("outage", to: clock)
    }

    /// Derives the records of nodes, which releases up to 0.3.0 kept among their conditions and problems.
    static func nodes(conditions: JSON?, problems: JSON?, at now: Instant) -> JSON? {
        let plain: JSON = [
            "health": "up", "has_outage": false, "exits": ["of_port": [], "of_process": []], "changes": [],
            "is_flapping": false, "work": [], "blindness": [:],
        ]
        var (records, identities) = ([String: JSON](), [String: JSON]())
        for problem in problems?["problems"]?.arrayValue ?? [] where problem["key"]?["source"] == "node" {
            guard let name = problem["key"]?["subject"]?.stringValue else { continue }
            let exits = [JSON](
                repeating: .int(now.milliseconds),
                count: problem["outage"]?["harm"] == "crash_loop" ? 3 : 0
            )
            identities[name] = problem["identity"]
            records[name] = plain.setting("health", to: problem["severity"] == "critical" ? "down" : "unknown")
                .setting("failing_since", to: problem["since"] ?? .null).setting("has_outage", to: true)
                .setting("exits", to: ["of_port": [], "of_process": .array(exits)])
        }
        for condition in conditions?.members ?? [] where condition.name.hasPrefix("flaps: ") {
            guard let last = condition.value["since"]?.intValue else { continue }
            let name = String(condition.name.trimmingPrefix("flaps: "))
            records[name] = (records[name] ?? plain).setting("changes", to: [.int(last)]).setting(
                "is_flapping",
                to: true
            )
        }
        // Flapping nodes keep a repair from starting, so they are the last to be dropped.
        let ranked = records.map { ($0.value["is_flapping"] == true ? 0 : 1, $0.key) }.sorted(by: <)
        let entries = ranked.prefix(StoredNodes.limit).map { _, name -> JSON in
            ["name": .string(name), "identity": identities[name] ?? "", "record": records[name] ?? plain]
        }
        return entries.isEmpty ? nil : ["entries": .array(entries), "has_broker_login": false]
    }

    /// 0.3.0 stored only a pager's alerts or the channel's own data, and earlier releases stored no alerts.
    static func thread(_ state: String?) -> String {
        guard let state else {
            return JSON.object([JSONMember("has_plain_key", true)]).text
        }
        guard let old = try? JSON(parsing: state),
            ["recipients", "channel_state", "has_plain_key"].allSatisfy({ old[$0] == nil })
        else {
            return state
        }
        let new: JSON = old["worsenings"] == nil ? ["channel_state": .string(state)] : ["recipients": ["": old]]
        return new.text
    }

    /// The first release did not record repeats, so the expiry of its alerts counts from the migration.
    static func waitingAlert(_ body: JSON, at now: Instant) -> JSON {
        body["kind"] == "alert" && body["last_seen"] == nil
            ? body.setting("last_seen", to: .int(now.milliseconds)) : body
    }
}

extension JSON {
    fileprivate func removing(_ names: String...) -> JSON {
        self.members.map { .object($0.filter { !names.contains($0.name) }) } ?? self
    }

    fileprivate func setting(_ name: String, to value: JSON) -> JSON {
        var members = self.members ?? []
        let index = members.firstIndex { $0.name == name } ?? members.count
        members.replaceSubrange(index..<min(index + 1, members.count), with: [JSONMember(name, value)])
        return .object(members)
    }
}
