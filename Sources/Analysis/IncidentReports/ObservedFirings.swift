// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunReports
package import RunVocabulary

/// The runs of a period that would have started, had their runbooks not had `autonomy: observe`.
package struct ObservedFirings {
    private struct Firing {
        let runbook: String
        let cluster: String?
        let at: Instant
        let trigger: String
    }

    /// The maximum number of single firings in Markdown.
    private static let rowLimit = 50

    private var firings: [Firing] = []

    /// Adds a firing; `cluster` is `nil` if there is only one.
    package mutating func add(runbook: String, cluster: String?, at moment: Instant, trigger: String) {
        self.firings.append(Firing(runbook: runbook, cluster: cluster, at: moment, trigger: trigger))
    }

    private var newestFirst: [Firing] {
        self.firings.reversed().sorted { $0.at > $1.at }
    }

    func write(to page: inout Markdown) {
        guard !self.firings.isEmpty else {
            return
        }
        let firings = self.newestFirst
        page.add("## Runs that `autonomy: observe` did not start")
        page.table(
            ["Runbook", "Firings"],
            Dictionary(grouping: firings, by: \.runbook).sorted { $0.key < $1.key }.map {
                [Markdown.plain($0.key), "\($0.value.count)"]
            }
        )
        page.table(
            ["Time", "Runbook", "Trigger"],
            firings.prefix(Self.rowLimit).map { firing -> [String] in
                let place = firing.cluster.map { " in \($0)" } ?? ""
                return [CalendarText.utc(firing.at), firing.runbook + place, firing.trigger].map(Markdown.plain)
            }
        )
        if firings.count > Self.rowLimit {
            page.add("\(firings.count - Self.rowLimit) earlier firings are left out; `--json` lists all.")
        }
    }

    var json: JSON {
        .array(
            self.newestFirst.map { firing -> JSON in
                [
                    "runbook": .string(firing.runbook), "cluster": .optional(firing.cluster),
                    "at": .int(firing.at.milliseconds), "trigger": .string(firing.trigger),
                ]
            }
        )
    }
}
