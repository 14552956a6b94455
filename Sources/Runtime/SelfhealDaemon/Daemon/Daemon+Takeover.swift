// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Resumes healing after a standby has taken over.
extension Daemon {
    private static let validationPause = Duration.seconds(1)

    /// Lifts the takeover's freeze after the configured delay, if this site can probe the clusters.
    func resumeAfterTakeover() async {
        guard let freeze = try? await self.engine.activeFreezes().all.first(where: \.isOfTakeover),
            self.engine.configuration.takeover.resumesAutomatically
        else {
            return
        }
        let settings = self.engine.configuration.takeover
        await self.engine.clock.sleep(until: freeze.since + settings.recoveryDelay)
        let deadline = self.now + settings.validationTimeout
        while let problem = self.probingProblem {
            guard self.now < deadline else {
                let text =
                    "Healing stays frozen after the takeover: \(problem). Check this site's access to the clusters, "
                    + "then run 'selfheal unfreeze'."
                self.log(.error, "takeover_failed", text)
                return await self.engine.announceTakeover(text, severity: .critical)
            }
            guard (try? await Task.sleep(for: Self.validationPause, clock: .continuous)) != nil else {
                return
            }
        }
        do {
            if !Task.isCancelled {
                try await self.engine.endTakeover(freeze)
            }
        } catch {
            self.log(.error, "store", "cannot lift the freeze: \(EngineError(describing: error).message)")
        }
    }

    private var probingProblem: String? {
        self.monitors.map(\.health.now).compactMap { reading in
            reading.hasProbedAllSinceStart ? reading.connectivityProblem : "some nodes have not been probed"
        }
        .first
    }
}
