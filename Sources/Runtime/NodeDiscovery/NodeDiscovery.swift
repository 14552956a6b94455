// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import RunVocabulary
package import SelfhealConfiguration
import Synchronization
import SystemIO

/// Remembers the nodes that each source has reported, so that a failed or empty answer removes none.
package final class NodeDiscovery: Sendable {
    private typealias Answers = [String: [DiscoveredNode]]

    private struct State {
        /// `nil` until the file of the last daemon has been read.
        var answers: Answers?
        var saved: Answers?
        var asked: [String: ContinuousClock.Instant] = [:]
        var problems: [String: String] = [:]
    }

    private static let fileLimit = 64 << 20

    private let state = Mutex(State())

    package init() {}

    /// The failure of each source whose last query failed, in one sentence each.
    package func problems(of discovery: Discovery) -> [String] {
        self.state.withLock { state in
            (discovery.sources.map(\.name) + [discovery.path]).compactMap { state.problems[$0] }
        }
    }

    /// Returns the nodes by source, and first asks the sources that have no answer, or that this process has not asked yet.
    ///
    /// With `prefersRemembered`, a source that the daemon has an answer from is not asked.
    package func nodes(of discovery: Discovery, prefersRemembered: Bool) -> [String: [DiscoveredNode]] {
        let due = self.state.withLock { state in
            state.answers = state.answers ?? Self.read(discovery.path)
            return discovery.sources.filter {
                state.answers?[$0.name] == nil || state.asked[$0.name] == nil && !prefersRemembered
            }
        }
        if !due.isEmpty {
            _ = waitBlocking { await self.ask(due, of: discovery) }
        }
        return self.state.withLock { $0.answers ?? [:] }
    }

    /// Asks the sources whose interval has passed, and saves the answers.
    ///
    /// - Returns: Whether the nodes have changed.
    package func refresh(_ discovery: Discovery) async -> Bool {
        let due = self.state.withLock { state in
            discovery.sources.filter { source in
                state.asked[source.name].map { .now >= $0 + source.interval.duration } ?? true
            }
        }
        let hasChanged = due.isEmpty ? false : await self.ask(due, of: discovery)
        self.save(discovery)
        return hasChanged
    }

    private func ask(_ sources: [DiscoverySource], of discovery: Discovery) async -> Bool {
        let query = DiscoveryQuery(discovery: discovery, transfer: CurlTransfer())
        var hasChanged = false
        for source in sources {
            let known = self.state.withLock { $0.answers?[source.name] } ?? []
            var (nodes, problem) = (known, String?.none)
            do {
                let listed = try await query.nodes(of: source)
                nodes = Self.merge(listed, into: known, keep: source.keepMissing, at: SystemWallClock().now)
            } catch {
                let kept = known.isEmpty ? "" : "; keeping the \(known.count.counted("node")) of the last answer"
                problem = "no nodes were discovered from \(source.name): \(error.message)\(kept)"
            }
            hasChanged = hasChanged || nodes != known
            self.state.withLock { state in
                state.answers?[source.name] = nodes.isEmpty ? nil : nodes
                state.asked[source.name] = .now
                state.problems[source.name] = problem
            }
        }
        await query.transfer.shutdown()
        return hasChanged
    }

    /// Keeps a node that is no longer listed for a while, because a quorum is counted among all members.
    static func merge(
        _ listed: [DiscoveredNode],
        into known: [DiscoveredNode],
        keep: Milliseconds,
        at now: Instant
    ) -> [DiscoveredNode] {
        let before = Dictionary(known.map { ($0.name, $0) }) { first, _ in first }
        let names = Set(listed.map(\.name))
        // An address may have passed to another node.
        let taken = Set(listed.map { "\($0.host) \($0.port ?? 0)" })
        var nodes = listed.map { node in
            var node = node
            if node.host.isEmpty, let last = before[node.name], !taken.contains("\(last.host) \(last.port ?? 0)") {
                node.host = last.host
            }
            // A name that never resolves keeps a pod without an address in the inventory.
            node.host = node.host.isEmpty ? "\(node.name).invalid" : node.host
            return node
        }
        for var node in known where !names.contains(node.name) && !taken.contains("\(node.host) \(node.port ?? 0)") {
            let since = node.missingSince ?? now
            node.missingSince = since
            nodes += now < since + keep ? [node] : []
        }
        return nodes.sorted { $0.name < $1.name }
    }

    /// A missing or damaged file counts as empty, because the sources can be asked again.
    private static func read(_ path: String) -> Answers {
        (try? JSONDecoding.decode(Answers.self, from: JSON(parsing: WholeFile.read(path, limit: self.fileLimit))))
            ?? [:]
    }

    private func save(_ discovery: Discovery) {
        let (all, saved) = self.state.withLock { ($0.answers ?? [:], $0.saved) }
        let answers = all.filter { name, _ in discovery.sources.contains { $0.name == name } }
        guard answers != saved else {
            return
        }
        do {
            // Operators' commands read the file too; the directory's mode decides who can.
            try WholeFile.replace(discovery.path, with: try JSONEncoding.encode(answers).bytes, mode: 0o644)
            self.state.withLock { ($0.saved, $0.problems[discovery.path]) = (answers, nil) }
        } catch {
            let reason = (error as? WholeFile.Failure)?.message ?? "\(error)"
            self.state.withLock { $0.problems[discovery.path] = "the discovered nodes were not saved: \(reason)" }
        }
    }
}
