// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// `--format json`, and `--json` as its short form.
struct JSONOption: ParsableArguments {
    @Option(help: "The output format.")
    var format = OutputFormat.text

    @Flag(help: "The same as --format json.")
    var json = false

    var isJSON: Bool { self.json || self.format == .json }
}
