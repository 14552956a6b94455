// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Fails generated runbooks at each command, and compares the hosts after a retry with those after one clean run.
@Suite struct RetrySearchTests {
    /// An event between the failure and the retry.
    private enum Interlude: CaseIterable {
        case nothing
        case edit
        case startService
        /// The service runs for a while, and is stopped again.
        case tryService
        case revertFile
        case replaceHost
        /// The first retry fails too, or is refused at a question.
        case secondFailure
    }

    private static let seeds = getenv("SELFHEAL_SEEDS").flatMap { Int(String(cString: $0)) } ?? 24
    private static let hosts: ModelHosts = ["b1": ModelHost(), "b2": ModelHost()]

    private struct Version {
        let binding: RunBinding
        let commandCount: Int
        let result: [NodeName: ModelHost.State]

        init(_ files: [String: String]) throws {
            var (run, hosts) = (try Transcript(files["main"] ?? "", calling: files), RetrySearchTests.hosts)
            try run.start()
            (self.binding, self.commandCount) = (run.binding, try run.run(on: &hosts))
            self.result = hosts.mapValues(\.state)
            try #require(run.finish?.outcome == .succeeded && self.result.values.allSatisfy(\.harm.isEmpty))
        }
    }

    @Test(arguments: 0..<Self.seeds)
    func `a retry leaves the hosts as one clean run would, or asks`(seed: Int) throws {
        var generated = GeneratedRunbook(seed: seed)
        let (original, edited) = (try Version(generated.files), try Version(generated.edited()))
        for failing in 0..<original.commandCount {
            var (run, hosts) = (Transcript(binding: original.binding), Self.hosts)
            try run.start()
            // After a tolerated failure, the last step fails too.
            try run.run(on: &hosts) { $0 == failing || $0 > failing && $1.summary == "announce" }
            try Self.end(&run, on: &hosts)
            for interlude in [.nothing, Interlude.allCases[1 + generated.draw(Interlude.allCases.count - 1)]] {
                let version = interlude == .edit ? edited : original
                let isPlain = generated.isPlain && [.nothing, .secondFailure].contains(interlude)
                let fault = try Self.fault(retrying: run, on: hosts, after: interlude, as: version, isPlain: isPlain)
                #expect(
                    fault == nil,
                    "\(interlude) after \(run.acts.map(\.line)), of which \(failing) failed: \(generated.files)"
                )
            }
        }
    }

    /// Leaves stopped the nodes that a rollback asks about, because only a run that has ended can be retried.
    private static func end(_ run: inout Transcript, on hosts: inout ModelHosts) throws {
        while run.finish == nil {
            try #require(run.machine.pause != nil)
            try run.unpause(.skip)
            try run.run(on: &hosts)
        }
    }

    private static func fault(
        retrying failed: Transcript,
        on hosts: ModelHosts,
        after interlude: Interlude,
        as version: Version,
        isPlain: Bool
    ) throws -> String? {
        var (failed, hosts, inventory) = (failed, hosts, failed.binding.inventory)
        let node = failed.acts.last?.target ?? "b1"
        func retry(isUnattended: Bool = false) throws -> Transcript {
            try failed.retry(
                isUnattended: isUnattended,
                plan: version.binding.plan,
                inventory: inventory,
                files: hosts.mapValues(\.state.file)
            )
        }
        switch interlude {
        case .nothing, .edit: break
        case .startService, .tryService:
            let wasRunning = hosts[node]?.state.isRunning == true
            hosts[node]?.start()
            hosts[node]?.serve()
            hosts[node]?.state.isRunning = wasRunning || interlude == .startService
        case .revertFile: hosts[node]?.state.file = "old"
        case .replaceHost: (hosts[node], inventory) = (ModelHost(), inventory.changing(node) { $0.host = "10.0.9.9" })
        case .secondFailure:
            failed = try retry(isUnattended: true)
            try failed.run(on: &hosts) { $0 == 1 || $1.summary == "announce" }
            try Self.end(&failed, on: &hosts)
        }
        var run = failed.finish?.outcome == .succeeded ? failed : try retry()
        try run.run(on: &hosts)
        let question =
            run.machine.pause?.text ?? run.finish.flatMap { $0.reason.contains("; retry with --") ? $0.reason : nil }
        // An operator who has everything sent does no harm either.
        while run.machine.pause?.asksToSend == true {
            try run.unpause()
            try run.run(on: &hosts)
        }
        let sent = run.acts.filter(\.effectClass.isMutating).map(\.line)
        if let harm = hosts.values.flatMap(\.state.harm).min() {
            return "the retry \(harm): \(sent)"
        }
        if let question {
            return isPlain ? "a plain retry asked: \(question)" : nil
        }
        guard run.finish?.outcome == .succeeded, hosts.mapValues(\.state) == version.result else {
            return
                "the hosts differ from a clean run: \(sent), \(run.finish?.reason ?? ""), \(hosts.mapValues(\.state))"
        }
        return interlude == .nothing ? try failed.mismatch(ofPreviewWith: run) : nil
    }
}
