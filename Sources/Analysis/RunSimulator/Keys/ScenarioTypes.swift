// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
import RunVocabulary

/// Value types that several parts of a scenario or test file use.
extension ValueType {
    package static let nonEmptyString = ValueType.string.with(["minLength": 1])
    package static let nameList = ValueType.oneOrList(.nonEmptyString).named("names")
    package static let simulatedTime = ValueType.string(
        matching: #"^([0-9]+(\.[0-9]+)?(w|d|h|m|s|ms))+$"#,
        label: "duration"
    )
    .named("duration")

    static let distribution = ValueType.either(.simulatedTime, .table(.distribution)).named("random_duration")
    static let conditions = ValueType.oneOrList(.word(of: Scenario.NodeCondition.self)).named("conditions")
    static let count = ValueType.int(0...1_000_000_000).named("count", label: "0 or more")

    static func simulatedTime(from least: Milliseconds, days: Int64 = 30) -> ValueType {
        let most = Milliseconds.minutes(days * 24 * 60)
        let label = "duration, \(least) to \(most)"
        return ValueType(.duration(least...most), .object(self.simulatedTime.keywords), label: label)
    }
}

extension KeyTable {
    static let distribution = KeyTable(
        "distribution",
        [
            Key("min", .simulatedTime, required: true, "The shortest duration. A new one is drawn each time."),
            Key("p50", .simulatedTime, "The median."),
            Key("p95", .simulatedTime, "The 95th percentile."),
            Key("max", .simulatedTime, required: true, "The longest duration."),
        ]
    )
}

extension Key {
    static func chance(_ description: String) -> Key {
        Key("chance", .int(1...100), default: 100, description)
    }
}

extension DurationDistribution {
    /// The range as a scenario would give it.
    var written: JSON {
        ["min": self.range.lowerBound.settingJSON, "max": self.range.upperBound.settingJSON]
    }
}
