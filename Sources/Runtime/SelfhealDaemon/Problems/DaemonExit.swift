// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
package import SelfhealConfiguration

/// An end of `selfheal serve` that no one has requested.
package struct DaemonExit: Sendable {
    let reason: String
    /// Whether the process had begun its work.
    let hasStarted: Bool
    /// `nil` unless the store is shared.
    let instance: String?
    /// The process that ends, which may still hold the store.
    package var process: Int32 = getpid()
    package var isCrash = false
    /// The command that shows more.
    package var command = "journalctl -u selfheal"

    package init(because reason: String, hasStarted: Bool, instance: String? = nil) {
        (self.reason, self.hasStarted, self.instance) = (reason, hasStarted, instance)
    }

    var text: String {
        let subject =
            self.hasStarted
            ? "\(self.instance.map { "Instance \($0)" } ?? "The daemon") is exiting" : "The daemon cannot start"
        return
            "\(subject): \(self.reason.hasSuffix(".") ? self.reason : self.reason + ".")\nFor details: \(self.command)"
    }

    /// Pages, and returns the failures of the channels.
    package func page(under configuration: SelfhealConfiguration) async -> [String] {
        await DirectPages.page(self, under: configuration)
    }
}
