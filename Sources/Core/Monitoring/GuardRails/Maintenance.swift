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

    /// Describes the open window that names no runbooks, if there is one.
    func holdOfAllRunbooks(at now: Instant) -> String? {
        let windows = self.windows.filter { $0.runbooks == nil }
        return Maintenance(windows: windows, zones: self.zones, offset: self.offset).hold("", at: now)?.text
    }

    /// Returns the description and end of the window that defers a runbook the longest.
    func hold(_ runbook: String, at now: Instant) -> (text: String, until: Instant)? {
        let moment = now + self.offset
        let open = self.windows.filter { $0.concerns(runbook) }.compactMap {
            window -> (MaintenanceWindow, ZoneRules, Instant)? in
            let zone = window.timezone == "UTC" ? ZoneRules.utc : self.zones[window.timezone]
            return zone.flatMap { zone in window.end(at: moment, in: zone).map { (window, zone, $0) } }
        }
        guard let (window, zone, end) = open.max(by: { $0.2 < $1.2 }) else {
            return nil
        }
        let why = window.because.isEmpty ? "" : ": \(window.because)"
        let left = end.elapsed(since: moment).rounded
        return (
            "maintenance window until \(zone.text(end)) (\(window.timezone)), \(left) left\(why)",
            now + end.elapsed(since: moment)
        )
    }
}
