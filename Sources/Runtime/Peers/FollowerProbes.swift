// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import LiveProbes
import MonitorProbes
import Monitoring
import Probes
import RunPlan
package import RunPorts
import SSHClient
package import SelfhealConfiguration
import WatchSettings

/// The sockets and clients with which a follower probes, which a leader has in its engine.
package struct FollowerProbes: Sendable {
    private let prober: SocketProber
    private let client: SSHClient
    private let transfer: CurlTransfer
    private let requests: RequestLedger

    package init(_ configuration: SelfhealConfiguration) throws {
        try DescriptorLimit.raise(forNodes: configuration.spanningInventory.nodes.count)
        self.prober = try SocketProber()
        self.client = try SSHClient()
        self.transfer = CurlTransfer()
        self.requests = RequestLedger(storeDirectory: configuration.storeDirectory)
    }

    package func runner(for configuration: SelfhealConfiguration) -> any ProbeRunner {
        LiveProbeRunner(
            prober: self.prober,
            client: self.client,
            transfer: self.transfer,
            observationTimeout: configuration.watch.timeout,
            requests: self.requests,
            secrets: configuration.secrets
        )
    }

    package func shutDown() async {
        await self.client.shutDown()
        await self.prober.shutdown()
        await self.transfer.shutdown()
    }
}
