// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// `--expressions`, for commands that otherwise show titles and values.
struct ExpressionsFlag: ParsableArguments {
    @Flag(name: .customLong("expressions"), help: "Also show the expressions of each step, and its key.")
    var isSet = false
}
