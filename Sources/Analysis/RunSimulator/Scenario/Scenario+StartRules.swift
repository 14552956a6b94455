// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import WatchSettings

extension Scenario {
    /// The daemon's load limit, and the load that it measures over time.
    struct Load: Hashable, Sendable {
        struct Level: Hashable, Sendable {
            let since: Milliseconds
            let value: Int
        }

        static let query = "load"

        let limit: Int
        /// The levels in time order.
        let levels: [Level]

        var rule: LoadRule {
            LoadRule(url: "", loads: [LoadRule.Reading(query: Self.query, above: self.limit)])
        }

        /// Returns `nil` before the first level.
        func value(at moment: Instant) -> Int? {
            self.levels.last { $0.since.count <= moment.milliseconds }?.value
        }
    }

    /// The rules that always pass in the simulated daemon, because a scenario cannot give it their input.
    private static let rulesWithoutInput = ["freeze", "window", "locks", "holds", "simulation", "concurrent runs"]

    /// A line that names the rules which could delay or refuse a real start, and which a simulation does not check.
    package var omittedStartRules: String {
        let names: [String]
        var advice = ""
        switch (self.start, self.watch) {
        case (.at, _):
            // The engine takes the locks of a manual run itself, outside the list's stages.
            names = Rules.all.filter { $0.stages.contains(.start) || $0.name == "locks" }.map(\.name)
        case (.onTrigger, nil):
            names = Rules.all.filter { $0.stages.contains(.trigger) && $0.name != "observation" }.map(\.name)
            advice = "; add 'watch' to the scenario to simulate most of them"
        case (.onTrigger, let watch?):
            // The scenario's blast-radius limits apply only to commands.
            let limits = self.guardRails.limits == BlastRadiusLimits() ? [] : ["blast radius"]
            names = Self.rulesWithoutInput + limits + [watch.load == nil ? "load" : "the 'unless' of load"]
        }
        return "start rules not simulated: \(names.joined(separator: ", "))\(advice)"
    }
}
