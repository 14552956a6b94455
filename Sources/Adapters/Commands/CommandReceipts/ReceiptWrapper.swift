// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Generates the sh programs that an engine uses to access a receipt store.
///
/// ```
///              start                     supervisor writes
///     never ──────────▶ running ────────────────────────────▶ done(status)
///       │ ask, stop        │ power loss, lost directory, killed supervisor
///       ▼                  ▼
///     sealed            in doubt
/// ```
///
/// A command starts at most once, even if it is sent twice, late or by two engines, and never for a term older than one
/// that the store has seen. Sending the same ``start(_:)`` again attaches to the first execution.
package struct ReceiptWrapper: Hashable, Sendable {
    /// The time after the budget and grace period that the host needs to confirm KILL and record the result.
    package static let confirmation = Duration.seconds(10)
    /// The minimum time that a receipt is kept.
    package static let minRetention = Duration.seconds(7 * 86_400)
    /// The age from which a missing receipt no longer proves that a command never ran.
    ///
    /// It is one day less than ``minRetention``, to allow for clock skew between the engine and the host.
    package static let proofLifetime = Duration.seconds(6 * 86_400)
    /// The maximum number of receipts that one sweep removes.
    package static let sweepBatch = 500
    /// The maximum number of runs in one sweep.
    package static let sweepRuns = 64
    /// The maximum number of swept run names that a store keeps.
    ///
    /// The names that sort first are dropped first.
    package static let sweptNames = 10_000

    package let store: ReceiptStore
    /// The engine's fencing number.
    ///
    /// Every verb raises the store's term to it, and is refused if the store has seen a higher one.
    package let term: Int64
    /// Random letters and digits, new for each program, that distinguish our lines from the command's output.
    package let nonce: String
    /// The expected incarnation of the store.
    ///
    /// A different store answers *in doubt* and refuses to start commands.
    ///
    /// If this is `nil`, a missing store is still in doubt for every verb except ``open()``, but a store that was
    /// deleted and recreated goes unnoticed. Open the store and record its incarnation before starting a command.
    package let incarnation: StoreIncarnation?

    package init(
        store: ReceiptStore,
        term: UInt64,
        nonce: String,
        incarnation: StoreIncarnation?
    ) throws(ReceiptError) {
        guard let term = Int64(exactly: term) else {
            throw ReceiptError(code: .outOfRange, message: "term \(term) is too large for a shell to compare")
        }
        let letters = nonce.utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"):
                true
            default: false
            }
        }
        guard letters, 16...64 ~= nonce.utf8.count else {
            throw ReceiptError(code: .malformedName, message: "a nonce has 16 to 64 letters and digits")
        }
        self.store = store
        self.term = term
        self.nonce = nonce
        self.incarnation = incarnation
    }

    /// Creates the store if needed, and reads its incarnation and the host's clock.
    package func open() -> RemoteScript {
        var program = self.program(lack: "doubt")
        program.set("h_create", "1")
        program.append(.open)
        return program.script(running: "h_open", through: self.store)
    }

    /// Claims and runs a command, streams its output and reports its end.
    ///
    /// If it was already claimed, attaches to it instead.
    package func start(_ command: ReceiptCommand) throws(ReceiptError) -> RemoteScript {
        try command.check()
        var program = self.program(lack: "refused")
        program.set("h_effect", command.id.text)
        program.set("h_budget", command.budget.centiseconds)
        program.set("h_deadline", command.deadline.map { String($0.sinceBoot.centiseconds) } ?? "")
        program.set("h_deadlineboot", command.deadline?.boot ?? "")
        program.set("h_grace", command.grace.centiseconds)
        program.set("h_directory", command.workingDirectory ?? "")
        program.setOutput(limit: command.outputLimit, forgetting: command.holdsSecrets)
        program.set("h_patience", command.answersWithin.centiseconds)
        program.define(command)
        program.append(Self.starting)
        return program.script(running: "h_start", through: self.store)
    }

    /// Queries the state of an effect without waiting.
    ///
    /// `begunAgo` is the effect's age by the engine's clock, or `nil` if that is unknown. After ``proofLifetime``, a
    /// missing receipt may have been swept or removed manually, and is in doubt. `sealing` makes a "never" answer
    /// permanent, by refusing any start that is still in flight.
    package func ask(
        _ id: ReceiptID,
        begunAgo: Duration?,
        sealing: Bool,
        outputLimit: Int = 65_536,
        forgetting: Bool = false
    ) -> RemoteScript {
        var program = self.program(lack: "doubt")
        program.set("h_effect", id.text)
        program.set("h_aged", Self.isAged(begunAgo) ? "1" : "")
        program.set("h_sealing", sealing ? "1" : "")
        program.setOutput(limit: outputLimit, forgetting: forgetting)
        program.append(.taking)
        program.append(.receipt)
        program.append(.output)
        program.append(.ask)
        return program.script(running: "h_ask", through: self.store)
    }

    /// Waits for the command to end and streams the output that the caller lacks.
    ///
    /// Answers *running* if the wait times out.
    package func attach(
        _ id: ReceiptID,
        timeLimit: Duration,
        after received: ReceiptOutputOffsets = ReceiptOutputOffsets(),
        outputLimit: Int = 65_536,
        forgetting: Bool = false
    ) -> RemoteScript {
        var program = self.program(lack: "doubt")
        program.set("h_effect", id.text)
        program.set("h_patience", timeLimit.centiseconds)
        program.setOutput(limit: outputLimit, forgetting: forgetting, after: received)
        program.append(.taking)
        program.append(.receipt)
        program.append(.output)
        program.append(.attach)
        return program.script(running: "h_attach", through: self.store)
    }

    /// Stops a command: sends TERM to its whole session, then KILL after the grace period, and answers once no process
    /// remains.
    ///
    /// A command that never started is sealed, unless its receipt may have been swept. A command that has ended is left
    /// alone, including any daemons that it started.
    package func stop(
        _ id: ReceiptID,
        begunAgo: Duration?,
        grace: Duration,
        outputLimit: Int = 65_536,
        forgetting: Bool = false
    ) -> RemoteScript {
        let grace = min(max(grace, .zero), ReceiptCommand.Limits.grace)
        var program = self.program(lack: "doubt")
        program.set("h_effect", id.text)
        program.set("h_grace", grace.centiseconds)
        program.set("h_aged", Self.isAged(begunAgo) ? "1" : "")
        program.set("h_patience", (grace + Self.confirmation).centiseconds)
        program.setOutput(limit: outputLimit, forgetting: forgetting)
        program.append(.taking)
        program.append(.receipt)
        program.append(.output)
        program.append(.ending)
        program.append(.stop)
        return program.script(running: "h_stop", through: self.store)
    }

    /// Lists at most ``sweepRuns`` runs that have receipts old enough to remove.
    ///
    /// A receipt's run is the part of its name before the first dot.
    package func list(skipping count: Int = 0) -> RemoteScript {
        var program = self.sweeping()
        program.set("h_skip", Int64(max(count, 0)))
        program.set("h_most", Int64(Self.sweepRuns))
        return program.script(running: "h_list", through: self.store)
    }

    /// Removes these runs' receipts whose commands ended long enough ago.
    ///
    /// Name only runs that have ended and will never query their receipts again. A receipt is kept while its command
    /// runs, and while it is younger than ``minRetention`` on the host's clock. A receipt that is damaged or predates the
    /// last boot has no age on that clock, so the engine's word is trusted.
    ///
    /// The run names are kept. Afterwards no command of these runs can start, and their missing receipts are in doubt.
    package func sweep(_ runs: [ReceiptID]) -> RemoteScript {
        var program = self.sweeping()
        program.set("h_batch", Int64(Self.sweepBatch))
        program.set("h_names", Int64(Self.sweptNames))
        program.set("h_runs", runs.prefix(Self.sweepRuns).map(\.text).joined(separator: " "))
        return program.script(running: "h_sweep", through: self.store)
    }

    private func sweeping() -> ShellProgram {
        var program = self.program(lack: "doubt")
        program.set("h_oldest", Self.minRetention.centiseconds)
        program.append(.receipt)
        program.append(.sweep)
        return program
    }

    private static func isAged(_ begunAgo: Duration?) -> Bool {
        begunAgo.map { $0 < .zero || $0 >= Self.proofLifetime } ?? true
    }

    private func program(lack: String) -> ShellProgram {
        var program = ShellProgram()
        program.set("h_nonce", self.nonce)
        program.set("h_folder", self.store.directory)
        program.set("h_create", "")
        program.set("h_lack", lack)
        program.set("h_term", self.term)
        program.set("h_incarnation", self.incarnation?.text ?? "")
        program.append(Self.prelude)
        return program
    }

    private static let prelude = ShellText([.framing, .processes, .host, .store])
    private static let starting = ShellText([.taking, .receipt, .output, .groups, .start])
}

/// How many bytes of each stream the caller has already received.
package struct ReceiptOutputOffsets: Hashable, Sendable {
    package var standardOutput: Int
    package var standardError: Int

    package init(standardOutput: Int = 0, standardError: Int = 0) {
        self.standardOutput = standardOutput
        self.standardError = standardError
    }
}
