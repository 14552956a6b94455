// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI

/// The options with which `run` and `exec` leave nodes out.
struct LeftOutOptions: ParsableArguments {
    @Flag(help: "Leave out the nodes that are held. They still count as down for the guard rails.")
    var skipHeld = false

    @Option(
        help: ArgumentHelp(
            "Leave out this node, which counts as down for the guard rails. Repeatable.",
            valueName: "node"
        )
    )
    var exclude: [String] = []

    func choices(force: Bool) -> HoldChoices {
        HoldChoices(overrides: force, skipsHeld: self.skipHeld, excluded: self.exclude)
    }
}
