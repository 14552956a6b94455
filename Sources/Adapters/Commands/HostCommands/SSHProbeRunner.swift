// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CommandReceipts
package import RunPlan
package import RunVocabulary
package import SSHClient
import Synchronization

/// Runs the commands of probes on nodes, the same way as `repeat: never` commands.
///
/// The host kills a probe that times out. A process that cannot be killed, such as one blocked on a dead disk, keeps the same probe from
/// starting again, so hung probes do not pile up.
package final class SSHProbeRunner: Sendable {
    /// A command that ran to its end.
    package struct Output {
        package let exitStatus: Int32
        package let standardOutput: [UInt8]
        package let standardError: [UInt8]
        package let isOutputCut: Bool
        package let isErrorCut: Bool
    }

    package struct Problem: Error {
        package let message: String
        package let kind: ProbeFailureKind
        /// The bytes of standard output that arrived before the command was given up.
        package let outputCount: Int
        /// Whether the command is known to have started, which proves that the host answers.
        package let hasStarted: Bool

        package init(message: String, kind: ProbeFailureKind = .silent, outputCount: Int = 0, hasStarted: Bool = false)
        {
            (self.message, self.kind, self.outputCount, self.hasStarted) = (message, kind, outputCount, hasStarted)
        }
    }

    private struct Key: Hashable {
        let place: String
        let words: [ShellWord]
    }

    private struct Unfinished {
        let session: PlainProgram.Session
        let lastUsed = ContinuousClock.now
    }

    /// How long an unfinished session is remembered after the last attempt; the host may reuse its process id later.
    private static let memory = Duration.seconds(3_600)
    private static let unfinishedLimit = 10_000

    private let client: SSHClient
    private let unfinished = Mutex<[Key: Unfinished]>([:])

    package init(client: SSHClient) {
        self.client = client
    }

    /// Runs `words` as the node's `become` user, and keeps the first `outputLimit` bytes of each stream.
    ///
    /// With a `local` environment, they run on this machine instead.
    package func run(
        _ words: [ShellWord],
        on node: Node,
        local: LocalEnvironment? = nil,
        timeout: Milliseconds,
        outputLimit: Int
    ) async throws(Problem) -> Output {
        let place = try self.place(of: node, local: local)
        let key = Key(place: place.name, words: words)
        var program = PlainProgram(words, timeout: timeout.duration)
        program.killsLeftovers = true
        program.previous = self.unfinished.withLock { sessions in
            sessions[key].flatMap { ContinuousClock.now - $0.lastUsed < Self.memory ? $0.session : nil }
        }
        let deadline = ContinuousClock.now + timeout.duration
        let result = await place.run(program, slack: .zero, outputLimit: outputLimit)
        let timedOut = "the command on \(local == nil ? node.name.text : place.name) did not end within \(timeout)"
        switch result.ending {
        case .exited(let status):
            self.remember(nil, for: key)
            return Output(
                exitStatus: status,
                standardOutput: Array(result.standardOutput.head.prefix(outputLimit)),
                standardError: Array(result.standardError.head.prefix(outputLimit)),
                isOutputCut: result.standardOutput.isTruncated || result.standardOutput.head.count > outputLimit,
                isErrorCut: result.standardError.isTruncated || result.standardError.head.count > outputLimit
            )
        case .timedOut, .stopped, .signalled:
            self.remember(nil, for: key)
            throw Problem(message: timedOut, outputCount: result.standardOutput.head.count, hasStarted: true)
        case .notStarted(let reason), .unknown(let reason):
            self.remember(result.session ?? program.previous, for: key)
            let isLate = result.session != nil && ContinuousClock.now >= deadline
            throw Problem(
                message: isLate ? "\(timedOut); the host kills it" : reason,
                kind: result.failure,
                outputCount: result.standardOutput.head.count,
                hasStarted: result.session != nil
            )
        }
    }

    private func place(of node: Node, local: LocalEnvironment?) throws(Problem) -> ReceiptCommandRunner.Place {
        do {
            guard let local else {
                return try ReceiptCommandRunner.Place(of: node, family: nil, through: self.client)
            }
            return ReceiptCommandRunner.Place(
                name: ReceiptCommandRunner.Place.thisMachine,
                transport: LocalTransport(environment: local),
                store: try ReceiptStore(directory: ReceiptStore.defaultDirectory)
            )
        } catch {
            let message = (error as? ReceiptCommandRunner.PlaceError)?.message ?? "\(error)"
            throw Problem(message: message, kind: .unconfigured)
        }
    }

    private func remember(_ session: PlainProgram.Session?, for key: Key) {
        self.unfinished.withLock { sessions in
            if sessions.count >= Self.unfinishedLimit {
                sessions.removeAll()
            }
            sessions[key] = session.map { Unfinished(session: $0) }
        }
    }
}
