// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Synchronization
import SystemIO

/// Ties a host to the machine that its name stands for now.
///
/// Hosts that differ in any field never share a connection, so a name with new addresses gets new connections. The
/// address behind a jump host is not visible. A new generation forces a new tunnel, for which the jump host resolves the name.
final class HostLocator: Sendable {
    /// How long a command that changes nothing reuses a name's addresses.
    private static let addressAge = Duration.seconds(2)
    /// How long such a command waits for the resolver before it uses the last addresses, so that monitors outlive DNS.
    private static let patience = Duration.milliseconds(250)
    /// How long such a command reuses a tunnel to a name.
    private static let tunnelAge = Duration.seconds(60)
    /// The number of remembered hosts at which all are forgotten.
    private static let hostLimit = 10_000

    private struct State {
        var lastGeneration: UInt64 = 0
        /// The generations of each host's own connection and of its jump hosts.
        var current: [SSHHost: (own: UInt64, jumps: UInt64, at: BootTime)] = [:]
    }

    private let state = Mutex(State())
    private let resolver: NameResolver

    init(resolver: NameResolver) {
        self.resolver = resolver
    }

    /// Fills in the addresses and generations that the host does not have yet.
    func locate(_ host: SSHHost, forChange isChange: Bool, timeout: Duration) async throws(SSHError) -> SSHHost {
        var located = host
        let first = host.jumps.first ?? host
        if first.hasName, first.resolved == nil {
            do {
                let limit = min(timeout, first.connectTimeout)
                located.dialedAddresses = try await self.addresses(of: first, isChange, limit).map(\.host)
            } catch {
                let route =
                    host.jumps.isEmpty ? "" : "cannot reach \(host.label) through the jump host \(first.label): "
                throw SSHError(error.code, route + error.message)
            }
        }
        let namedJumps = host.jumps.indices.dropFirst().filter { host.jumps[$0].hasName }
        if !host.jumps.isEmpty, host.generation == nil, host.hasName || !namedJumps.isEmpty {
            let generations = self.generations(of: host.unlocated, isChange)
            located.generation = generations.own
            for index in namedJumps {
                located.jumps[index].generation = generations.jumps
            }
        }
        return located
    }

    private func addresses(
        of host: SSHHost,
        _ isChange: Bool,
        _ timeout: Duration
    ) async throws(SSHError) -> [SocketAddress] {
        let last = isChange ? nil : self.resolver.lastAnswer(for: host.address)
        if let last, BootTime.now() < last.at + Self.addressAge {
            return last.addresses
        }
        let answer = await self.resolver.resolve(host.address, timeout: last == nil ? timeout : Self.patience)
        switch (answer, last?.addresses) {
        case (.found(let addresses)?, _), (.failed?, let addresses?), (nil, let addresses?): return addresses
        case (.notFound?, _): throw host.unresolved(because: "it has no address")
        case (.failed(let reason)?, nil): throw host.unresolved(because: reason)
        case (nil, nil) where Task.isCancelled:
            throw SSHError(.cancelled, "the command for \(host.label) was abandoned before it was sent")
        case (nil, nil):
            throw SSHError(
                .timedOut(.resolve),
                "the name of \(host.label) did not resolve within \(timeout.inSeconds); check DNS"
            )
        }
    }

    /// Returns the generations to use; only a change renews the jump hosts, because many hosts share them.
    private func generations(of host: SSHHost, _ isChange: Bool) -> (own: UInt64, jumps: UInt64) {
        self.state.withLock { state in
            let (last, now) = (state.current[host], BootTime.now())
            if let last, !isChange, !host.hasName || now < last.at + Self.tunnelAge {
                return (last.own, last.jumps)
            }
            if last == nil, state.current.count >= Self.hostLimit {
                state.current = [:]
            }
            state.lastGeneration += 1
            let jumps = isChange ? state.lastGeneration : last?.jumps ?? 0
            state.current[host] = (state.lastGeneration, jumps, now)
            return (state.lastGeneration, jumps)
        }
    }
}

extension SSHHost {
    /// The number of a name's addresses that are tried.
    static let addressLimit = 8

    /// The addresses to connect to, which are those of the first jump host if there is one.
    ///
    /// It is `nil` until the host is located, and if the configured address is numeric.
    package var dialedAddresses: [String]? {
        get { (self.jumps.first ?? self).resolved }
        set {
            if self.jumps.isEmpty {
                self.resolved = newValue
            } else {
                self.jumps[0].resolved = newValue
            }
        }
    }

    /// The host as it is configured.
    package var unlocated: SSHHost {
        var host = self
        (host.resolved, host.generation, host.jumps) = (nil, nil, self.jumps.map(\.unlocated))
        return host
    }

    fileprivate var hasName: Bool {
        !self.address.contains(":") && SocketAddress(numeric: self.address, port: self.port) == nil
    }

    func unresolved(because reason: String) -> SSHError {
        SSHError(
            .nameNotFound,
            "the name of \(self.label) does not resolve (\(reason)); check the address in the inventory, or DNS"
        )
    }
}
