// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import LiveProbes
import Probes
import RunPlan
import SSHClient
import SelfhealConfiguration
import SelfhealEngine

extension RunBinding {
    /// Gives a failover a direction without reading the coordinator, and returns a note that says so.
    mutating func assumeDirection(beside given: [String: Fact]) -> String? {
        guard let pair = FailoverPair(of: self.plan) else {
            return nil
        }
        self.parameters.merge(pair.assumed(beside: given)) { $1 }
        return self.parameters["primary"].map {
            "direction: not determined. This plan assumes that \($0.text) is active. A run leaves the cluster that the "
                + "coordinator names; 'selfheal run --dry-run' reads it."
        }
    }

    /// Makes a failover leave the active cluster, unless the given parameters say otherwise.
    mutating func followCoordinator(beside given: [String: Fact], _ configuration: SelfhealConfiguration) async throws {
        guard let pair = FailoverPair(of: self.plan) else {
            return
        }
        let (prober, client, transfer) = (try SocketProber(), try SSHClient(), CurlTransfer())
        let runner = LiveProbeRunner(prober: prober, client: client, transfer: transfer, secrets: configuration.secrets)
        self.parameters.merge(await pair.defaults(beside: given, configuration, using: runner)) { $1 }
        await transfer.shutdown()
        await client.shutDown()
        await prober.shutdown()
    }
}
