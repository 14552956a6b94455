// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// A check that the probe can run on one member.
package enum ZooKeeperProbeSpec: String, CaseIterable, Hashable, Sendable {
    case srvr
    case mntr
    /// Over the AdminServer.
    case zabState = "zabstate"
    /// Over SSH, by ``DiskStateScript``.
    case diskEpoch = "disk_epoch"
    /// Reads the cluster id through a new session, which is the strongest check.
    case clusterID = "cluster_id"
}

/// The answers, each `nil` if it was not requested.
package struct ZooKeeperAnswers: Hashable, Sendable {
    package enum ClusterID: Hashable, Sendable {
        case found(String)
        /// The member serves, and the tree has no `/cluster/id`.
        case absent(MissingClusterID)
        case failed(ZooKeeperSessionError)
    }

    package var srvr: FourLetterAnswer?
    package var mntr: FourLetterAnswer?
    package var zabState: AdminAnswer?
    /// The answer to `server_stats`, which is requested only after an empty `zabstate`.
    package var statistics: AdminAnswer?
    package var disk: ZooKeeperDiskState?
    package var clusterID: ClusterID?

    package init(
        srvr: FourLetterAnswer? = nil,
        mntr: FourLetterAnswer? = nil,
        zabState: AdminAnswer? = nil,
        disk: ZooKeeperDiskState? = nil,
        clusterID: ClusterID? = nil
    ) {
        self.srvr = srvr
        self.mntr = mntr
        self.zabState = zabState
        self.disk = disk
        self.clusterID = clusterID
    }
}

/// Probes one member over the network, running all checks concurrently.
///
/// The disk check needs SSH and is not run here. The caller runs ``DiskStateScript`` and stores the result in
/// ``ZooKeeperAnswers/disk``.
package struct ZooKeeperProbe: Sendable {
    package var address: String
    package var clientPort: UInt16
    /// `nil` if the AdminServer is switched off; then `zabstate` is not asked.
    package var adminPort: UInt16?
    /// The znode under which Kafka keeps its data; empty for the root.
    package var chroot: String
    /// The timeout for each check.
    package var timeout: Duration
    /// `nil` if the client port speaks plain text.
    package var dial: ZooKeeperDial?

    package init(address: String, clientPort: UInt16, adminPort: UInt16? = nil, chroot: String = "", timeout: Duration)
    {
        self.address = address
        self.clientPort = clientPort
        self.adminPort = adminPort
        self.chroot = chroot
        self.timeout = timeout
    }

    package func ask(_ questions: Set<ZooKeeperProbeSpec>, using prober: SocketProber) async -> ZooKeeperAnswers {
        // Fast path for monitors, which send this many times a second: avoid one task for each possible check.
        if questions == [.srvr] {
            return ZooKeeperAnswers(srvr: await self.sendWord(.srvr, using: prober))
        }
        let deadline = ContinuousClock.now + self.timeout
        async let srvr = questions.contains(.srvr) ? self.sendWord(.srvr, using: prober) : nil
        async let mntr = questions.contains(.mntr) ? self.sendWord(.mntr, using: prober) : nil
        async let zabState = questions.contains(.zabState) ? self.command(.zabState, using: prober) : nil
        async let clusterID = questions.contains(.clusterID) ? self.readClusterID(using: prober) : nil
        var answers = ZooKeeperAnswers(
            srvr: await srvr,
            mntr: await mntr,
            zabState: await zabState,
            clusterID: await clusterID
        )
        if case .object(let json) = answers.zabState, (try? ZabState(json))?.phase == "" {
            var followUp = self
            followUp.timeout = deadline - .now
            answers.statistics = await followUp.command(.serverStatistics, using: prober)
        }
        return answers
    }

    /// Sends one four-letter word.
    package func sendWord(_ word: FourLetterWord, using prober: SocketProber) async -> FourLetterAnswer {
        let exchange = word.exchange(with: self.address, port: self.clientPort, timeout: self.timeout)
        guard let dial = self.dial else { return FourLetterAnswer(await prober.exchange(exchange)) }
        return FourLetterAnswer(await exchange.perform(dialing: dial, using: prober))
    }

    /// Sends a command to the AdminServer, or returns `nil` if it has no port.
    package func command(_ command: AdminCommand, using prober: SocketProber) async -> AdminAnswer? {
        guard let adminPort = self.adminPort else { return nil }
        let probe = command.probe(address: self.address, port: adminPort, timeout: self.timeout)
        return AdminAnswer(await probe.get(using: prober))
    }

    private func readClusterID(using prober: SocketProber) async -> ZooKeeperAnswers.ClusterID {
        do throws(ZooKeeperSessionError) {
            var session = try await ZooKeeperSession.open(
                address: self.address,
                port: self.clientPort,
                dial: self.dial,
                timeout: self.timeout,
                using: prober
            )
            let answer: ZooKeeperAnswers.ClusterID
            if let id = try await session.clusterID(under: self.chroot) {
                answer = .found(id)
            } else {
                answer = .absent(await session.explainMissingClusterID(under: self.chroot))
            }
            // The answer is valid even if closing the session fails.
            try? await session.close()
            return answer
        } catch {
            return .failed(error)
        }
    }
}
