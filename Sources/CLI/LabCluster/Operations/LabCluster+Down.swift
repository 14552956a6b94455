// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Glibc

extension LabCluster {
    /// How long processes may take to end by themselves before they are killed.
    static let downGrace: Duration = .seconds(2)
    /// The time allowed for a killed process to exit.
    ///
    /// A large process on a busy machine can take a while.
    static let killTimeout: Duration = .seconds(10)
    /// The number of kill rounds, because a process can fork between listing and signalling.
    static let downRounds = 5

    /// Stops every process of the lab, removes its directory, and returns whether there was a lab.
    ///
    /// It is idempotent. A directory that is not a lab is left alone.
    @discardableResult
    package static func down(
        directory: String = LabOptions.defaultDirectory,
        progress: @escaping @Sendable (String) -> Void = { _ in }
    ) async throws(LabError) -> Bool {
        let layout = Layout(directory: directory)
        guard Files.exists(directory) else {
            return false
        }
        try layout.requireMarker()
        let ended = try await Blocking.run { () throws(LabError) in
            try Self.endProcesses(of: layout)
        }
        progress("stopped \(ended) processes")
        try await LogDisks.unmountAll(of: layout)
        try await Blocking.run { () throws(LabError) in
            try Self.removeDirectory(layout)
        }
        progress("removed \(directory)")
        return true
    }

    private static func endProcesses(of layout: Layout) throws(LabError) -> Int {
        var ended: Set<ProcessIdentity> = []
        for round in 0..<Self.downRounds {
            let table = ProcessTable.read()
            let processes = table.ofLab(layout, known: layout.recordedProcesses)
            guard !processes.isEmpty else {
                return ended.count
            }
            let ancestry = table.ownAncestry
            guard !processes.contains(where: { ancestry.contains($0.identity.pid) }) else {
                throw LabError(
                    .insideLab,
                    "this command is running on a host of the lab in '\(layout.directory)' and would stop "
                        + "itself; run it outside the lab"
                )
            }
            let identities = processes.map(\.identity)
            ended.formUnion(identities)
            if round == 0 {
                // Kafka servers take minutes to stop without their quorum, and their data is about to be removed.
                for name in Files.names(in: layout.hosts) {
                    ProcessIdentity(pidFile: layout.host(name).pidFile(.kafka))?.send(SIGKILL)
                }
                // Resume frozen processes, so that they can handle the signal.
                for identity in identities {
                    identity.send(SIGTERM)
                    identity.send(SIGCONT)
                }
                let end = ContinuousClock.now + Self.downGrace
                for identity in identities {
                    _ = identity.waitUntilGone(until: end)
                }
            }
            for identity in identities {
                identity.send(SIGKILL)
            }
            let end = ContinuousClock.now + Self.killTimeout
            for identity in identities {
                _ = identity.waitUntilGone(until: end)
            }
        }
        let left = ProcessTable.read().ofLab(layout, known: layout.recordedProcesses).map {
            String($0.identity.pid)
        }
        guard left.isEmpty else {
            throw LabError(
                .leftovers,
                "the processes \(left.joined(separator: ", ")) of '\(layout.directory)' could not be stopped; "
                    + "the directory was kept, so you can run 'selfheal lab down\(layout.option)' again"
            )
        }
        return ended.count
    }

    /// The marker goes last, so that a removal that fails halfway can be repeated.
    private static func removeDirectory(_ layout: Layout) throws(LabError) {
        let marker = ".selfheal-lab"
        for name in Files.names(in: layout.directory) where name != marker {
            try Files.remove("\(layout.directory)/\(name)")
        }
        try Files.remove(layout.marker)
        try Files.remove(layout.directory)
    }
}

extension Layout {
    /// The processes that the lab has recorded.
    ///
    /// Some may have exited.
    var recordedProcesses: [ProcessIdentity] {
        Files.names(in: self.hosts).flatMap { self.host($0).recordedProcesses }
    }
}

extension HostLayout {
    var recordedProcesses: [ProcessIdentity] {
        let services = Service.allCases.compactMap { ProcessIdentity(pidFile: self.pidFile($0)) }
        let orphans = (Files.readText(self.orphans) ?? "").split(separator: "\n")
        return services + orphans.compactMap { ProcessIdentity(line: $0) }
    }
}
