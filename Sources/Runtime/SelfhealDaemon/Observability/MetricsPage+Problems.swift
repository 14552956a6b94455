// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring

extension MetricsPage {
    /// Adds the number of open problems in each state.
    mutating func openProblems(_ problems: [ProblemStatus]) {
        self.begin("selfheal_open_problems", "gauge", "Open problems, by what is being done about them.")
        for state in ProblemStatus.State.allCases {
            self.sample(
                "selfheal_open_problems",
                [("state", state.rawValue)],
                Double(problems.count { $0.state == state })
            )
        }
    }
}
