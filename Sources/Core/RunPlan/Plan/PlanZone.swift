// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions
import RunVocabulary

/// The offsets of a time zone as they were known when the plan was compiled, so that every replay sees the same ones.
package struct PlanZone: Hashable, Sendable, Codable {
    /// The Unix times that it covers: the years 1970 to 2099.
    package static let span: ClosedRange<Int64> = 0...4_102_444_799

    package let name: String
    /// The Unix times from which an offset holds, in order; the first is the start of ``span``.
    private let starts: [Int64]
    /// The offset for each of those times, in seconds east of UTC.
    private let offsets: [Int64]

    package init(name: String, periods: [(start: Int64, offset: Int64)]) {
        (self.name, self.starts, self.offsets) = (name, periods.map(\.start), periods.map(\.offset))
    }

    fileprivate func offset(at seconds: Int64) -> Int64? {
        Self.span.contains(seconds) ? zip(self.starts, self.offsets).reversed().first { $0.0 <= seconds }?.1 : nil
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case starts = "starts"
        case offsets = "offsets"
    }
}

extension CELHostFunctions {
    /// Returns these functions with the zones of a plan.
    package func with(zonesOf plan: Plan) -> Self {
        guard let zones = plan.zones else {
            return self
        }
        return self.with { name, seconds in zones.first { $0.name == name }?.offset(at: seconds) }
    }
}

extension Plan {
    /// Adds the zones that its settings now name, and returns the settings whose zones cannot be loaded.
    package mutating func addZonesOfSettings(loading load: (String) -> PlanZone?) -> [PlanSetting] {
        var unknown: [PlanSetting] = []
        for (_, setting) in self.allSettings where setting.isZone == true {
            let (name, known) = (setting.value.text, self.zones ?? [])
            guard CELExpression.needsRules(zone: name), !known.contains(where: { $0.name == name }) else { continue }
            if let zone = load(name) {
                self.zones = (known + [zone]).sorted { $0.name < $1.name }
            } else if !unknown.contains(where: { $0.name == setting.name }) {
                unknown.append(setting)
            }
        }
        return unknown
    }
}
