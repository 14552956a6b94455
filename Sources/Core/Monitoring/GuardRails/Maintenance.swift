// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import RunVocabulary
import WatchSettings

/// All maintenance windows, with their time zones.
struct Maintenance: Hashable, Sendable {
    let windows: [MaintenanceWindow]
    let zones: [String: ZoneRules]
    /// The offset of the wall clock from the monitor's clock.
    var offset = Milliseconds.zero

    /// An open window.
    struct Opening: Hashable, Sendable {
        /// The end on the monitor's clock.
        let until: Instant
        fileprivate let end: String
        fileprivate let reason: String

        var text: String { "maintenance window until \(self.end)\(self.reason)" }

        func text(at now: Instant) -> String {
            "maintenance window until \(self.end), \(self.until.elapsed(since: now).rounded) left\(self.reason)"
        }
    }

    /// Returns the window that defers a runbook the longest, or for `nil` the longest that names no runbooks.
    func opening(for runbook: String?, at now: Instant) -> Opening? {
        let moment = now + self.offset
        return self.windows.filter { $0.runbooks == nil || runbook.map($0.concerns) == true }.compactMap {
            window -> Opening? in
            guard let zone = window.timezone == "UTC" ? ZoneRules.utc : self.zones[window.timezone],
                let end = window.end(at: moment, in: zone)
            else {
                return nil
            }
            return Opening(
                until: now + end.elapsed(since: moment),
                end: "\(zone.text(end)) (\(window.timezone))",
                reason: window.because.isEmpty ? "" : ": \(window.because)"
            )
        }.max { $0.until < $1.until }
    }
}
