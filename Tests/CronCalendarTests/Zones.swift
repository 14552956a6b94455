// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import Foundation
import RunVocabulary

/// Time zones from the system database.
///
/// These tests need `tzdata`.
enum Zones {
    /// Zones in both hemispheres, with half-hour offsets, a half-hour shift, shifts without a regular rule, and no
    /// shifts.
    ///
    /// Foundation has its own copy of the database, so a zone whose rules changed recently cannot be compared.
    static let names = [
        "UTC", "Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "America/Santiago", "Asia/Kolkata",
        "Europe/Istanbul", "Pacific/Apia", "Pacific/Chatham", "America/St_Johns",
    ]

    static func rules(_ name: String) throws -> ZoneRules {
        let bytes = try Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/\(name)"))
        return try ZoneRules(name: name, file: Array(bytes))
    }

    /// Parses an instant such as `2026-03-29T01:00:00Z`.
    static func moment(_ text: String) throws -> Instant {
        let date = try Date(text, strategy: .iso8601)
        return Instant(milliseconds: Int64(date.timeIntervalSince1970) * 1_000)
    }
}

/// A deterministic random number generator.
struct DeterministicGenerator: RandomNumberGenerator {
    var state: UInt64

    mutating func next() -> UInt64 {
        self.state = self.state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return self.state ^ (self.state >> 33)
    }
}
