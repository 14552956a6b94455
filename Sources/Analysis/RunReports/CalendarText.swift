// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

package enum CalendarText {
    /// `2026-11-21 03:42:10 UTC`.
    package static func utc(_ moment: Instant) -> String {
        let time = CivilDateTime(unixMilliseconds: moment.milliseconds)
        return "\(time.dateText) \(time.timeText) UTC"
    }
}
