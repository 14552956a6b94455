// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

struct Notify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "notify",
        abstract: "Inspect notifications.",
        subcommands: [NotifyQueue.self]
    )
}
