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
        /// The nodes that were recently dropped, with the time of that.
        var dropped: [String: ContinuousClock.Instant] = [:]
        /// The sources of the configuration that was loaded last.
        var discovery: Discovery?
    }

    private static let fileLimit = 64 << 20

    /// How long a dropped node waits for ``takeDropped()``, which a follower never calls.
    private static let droppedLifetime = Duration.seconds(120)

    private let state = Mutex(State())

    package init() {}

    /// The failure of each source whose last query failed, in one sentence each.
    package func problems(of discovery: Discovery) -> [String] {
        self.state.withLock { state in
            (discovery.sources.map(\.name) + [discovery.path]).compactMap { state.problems[$0] }
        }
    }

    /// The voters that their sources have not listed for longer than `keep_missing`, and that stay in the inventory.
    package func missingVoters(of discovery: Discovery) -> [String] {
        let (answers, now) = (self.state.withLock { $0.answers ?? [:] }, SystemWallClock().now)
        let names = discovery.sources.filter(\.hasVoters).flatMap { source in
            (answers[source.name] ?? []).filter { $0.missingSince.map { now >= $0 + source.keepMissing } ?? false }
        }
        return Set(names.map(\.name)).sorted()
    }

    /// Returns the names of the nodes that were dropped since the last call, except for retired ones.
    package func takeDropped() -> [String] {
        self.state.withLock { state in
            defer { state.dropped = [:] }
            return state.dropped.filter { .now < $0.value + Self.droppedLifetime }.keys.sorted()
        }
    }

    /// Saves the answers for the configuration that was loaded last; the caller must hold the store.
    package func saveAnswers() {
        self.state.withLock { $0.discovery }.map(self.save)
    }

    /// Returns the nodes by source, and first asks the sources that have no answer, or that this process has not asked yet.
    ///
    /// With `prefersRemembered`, a source that the daemon has an answer from is not asked.
    package func nodes(of discovery: Discovery, prefersRemembered: Bool) -> [String: [DiscoveredNode]] {
        let due = self.state.withLock { state in
            state.discovery = discovery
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
            var removed: Set<String> = []
            do {
                let answer = try await query.answer(of: source)
                let staying = Set(answer.nodes.map(\.name)).subtracting(answer.terminating)
                // A voter stays until it is retired, because its quorum may still count it.
                let leaving = source.hasVoters ? [] : (known + answer.nodes).filter { !staying.contains($0.name) }
                removed = await query.scaledDown(among: leaving)
                let listed = answer.nodes
                nodes = Self.merge(
                    listed,
                    into: known.filter { !source.retired.contains($0.name) || listed.map(\.name).contains($0.name) },
                    keep: source.keepMissing,
                    areVoters: source.hasVoters,
                    at: SystemWallClock().now
                )
                let rest = nodes.filter { !removed.contains($0.name) }
                // A source without nodes would make the configuration invalid.
                nodes = rest.isEmpty ? nodes : rest
            } catch {
                let kept = known.isEmpty ? "" : "; keeping the \(known.count.counted("node")) of the last answer"
                problem = "no nodes were discovered from \(source.name): \(error.message)\(kept)"
            }
            hasChanged = hasChanged || nodes != known
            let dropped = Set(known.map(\.name)).subtracting(nodes.map(\.name) + source.retired + removed)
            self.state.withLock { state in
                state.dropped = state.dropped.filter { .now < $0.value + Self.droppedLifetime }
                    .merging(dropped.map { ($0, ContinuousClock.now) }) { $1 }
                state.answers?[source.name] = nodes.isEmpty ? nil : nodes
                state.asked[source.name] = .now
                state.problems[source.name] = problem
            }
        }
        await query.transfer.shutdown()
        return hasChanged
    }

    /// Keeps a node that is no longer listed for a while, and a voter until a new node replaces it.
    ///
    /// A quorum is counted among all voters, so their number never falls.
    static func merge(
        _ listed: [DiscoveredNode],
        into known: [DiscoveredNode],
        keep: Milliseconds,
        areVoters: Bool = false,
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
        let missing = known.filter { !names.contains($0.name) }.map { node in
            var node = node
            node.missingSince = node.missingSince ?? now
            return node
        }
        let displaced = missing.filter { taken.contains("\($0.host) \($0.port ?? 0)") }
        let others = missing.filter { !taken.contains("\($0.host) \($0.port ?? 0)") }
        if areVoters {
            let unreachable = displaced.map { node in
                var node = node
                node.host = "\(node.name).invalid"
                return node
            }
            let candidates = unreachable + others.sorted { $0.missingSince ?? now < $1.missingSince ?? now }
            nodes += candidates.dropFirst(listed.count { before[$0.name] == nil })
        } else {
            nodes += others.filter { now < ($0.missingSince ?? now) + keep }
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
