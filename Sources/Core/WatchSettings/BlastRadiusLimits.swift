// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The blast-radius limits: how many targets may be changed.
///
/// Only the configuration sets them, and runbooks cannot disable them.
package struct BlastRadiusLimits: Hashable, Sendable {
    package var perRun: Int?
    /// The limit for one rack, or for one datacenter if the rack is unknown.
    package var perDomain: Int?
    /// The limits for all runs together, both manual and triggered.
    package var together: SharedBlastRadiusLimits?

    package init(perRun: Int? = nil, perDomain: Int? = nil, together: SharedBlastRadiusLimits? = nil) {
        self.perRun = perRun
        self.perDomain = perDomain
        self.together = together
    }

    /// The limits for an unattended run, which include defaults where the configuration sets none.
    package var unattended: BlastRadiusLimits {
        var together = self.together ?? SharedBlastRadiusLimits()
        together.targets = together.targets ?? max(20, self.perRun ?? 0)
        return BlastRadiusLimits(perRun: self.perRun ?? 10, perDomain: self.perDomain ?? 5, together: together)
    }

    /// A description for `plan`, or `nil` if there is no limit.
    package var text: String? {
        var parts = [
            self.perRun.map { "\($0.counted("target")) per run" },
            self.perDomain.map { "\($0.counted("target")) per failure domain" },
        ].compactMap { $0 }
        if let together = self.together {
            parts += [
                together.targets.map { "\($0.counted("target")) within \(together.window) across all runs" },
                together.perDomain.map {
                    "\($0.counted("target")) per failure domain within \(together.window) across all runs"
                },
            ].compactMap { $0 }
        }
        return parts.isEmpty ? nil : "at most \(parts.joined(separator: ", ")) may be changed"
    }
}

/// The number of targets that all runs together may change within a time window.
package struct SharedBlastRadiusLimits: Hashable, Sendable {
    package var targets: Int?
    package var perDomain: Int?
    package var window = Milliseconds.minutes(10)

    package init(targets: Int? = nil, perDomain: Int? = nil, window: Milliseconds = .minutes(10)) {
        self.targets = targets
        self.perDomain = perDomain
        self.window = window
    }
}
