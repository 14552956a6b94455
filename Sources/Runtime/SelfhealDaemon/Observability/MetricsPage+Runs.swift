// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension MetricsPage {
    /// Adds the number of runs in each state.
    mutating func openRuns(_ counts: [String: Int]) {
        self.begin("selfheal_open_runs", "gauge", "Runs that are unfinished or have ended in doubt, by state.")
        for (state, count) in counts.sorted(by: { $0.key < $1.key }) {
            self.sample("selfheal_open_runs", [("state", state)], Double(count))
        }
    }
}
