// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Escalations
import SelfhealConfiguration

/// The `--config` option of simulations, which read only the escalation policies.
struct EscalationOption: ParsableArguments {
    @Option(name: .customLong("config"), help: "A configuration whose escalation policies are simulated.")
    var path: String?

    /// Loads the policies; `SELFHEAL_CONFIG` and the default file are not read.
    func load() throws -> EscalationRules? {
        try self.path.map { try ConfigurationOption.parse(["--config=\($0)"]).loadForReading().escalation }
    }
}
