// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization

/// Commands without a receipt: one that is not seen to end is in doubt.
extension ReceiptCommandRunner {
    func runUnguarded(
        _ act: Action,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        let place: Place
        do {
            place = self.place(try await self.currentPlace(of: node, for: act), for: act)
        } catch {
            return CommandReport(.notSent(reason: error.message))
        }
        guard !self.isStopAsked(act.effect) else {
            return CommandReport(.notSent(reason: "it was stopped before it was sent"))
        }
        var program = PlainProgram([], timeout: act.timeout.duration)
        do {
            (program.words, program.environment, program.standardInput) = try Self.parts(of: act)
        } catch {
            return CommandReport(.notSent(reason: error.message))
        }
        program.workingDirectory = act.setting.directory
        program.grace = Self.grace
        let slack = Self.grace + ReceiptWrapper.confirmation + self.timeLimit.slack
        let live = LiveStreams(of: act.effect, onOutput: onOutput)
        let result = await place.run(program, slack: slack, outputLimit: Self.share(of: act), showing: live)
        live.finish(.standardOutput, keeping: result.standardOutput)
        live.finish(.standardError, keeping: result.standardError)
        return CommandReport(result)
    }

    /// Runs a command that is safe to repeat although its receipt cannot be written, so that a full disk can be emptied.
    ///
    /// The engine's store records this first. Otherwise the missing receipt would tell a restarted engine that the command never ran.
    ///
    /// - Returns: `nil` if the host refused for another reason, or the command needs its receipt.
    func runWithoutReceipt(
        _ act: Action,
        on node: Node?,
        after refusal: ReceiptRefusal?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport? {
        guard case .storeUnwritable(let reason)? = refusal, Self.mayRunWithoutReceipt(act),
            (try? await self.memory.remember("none", at: Self.missingReceiptKey(act))) != nil
        else {
            return nil
        }
        self.state.withLock { $0.flights[act.effect]?.hasReceipt = false }
        let note = "selfheal: running without a receipt, which could not be written: \(reason)\n"
        onOutput(CommandOutput(effect: act.effect, isError: true, text: note))
        return await self.runUnguarded(act, on: node, onOutput: onOutput)
    }

    /// Whether this engine or an earlier one decided to send the command without a receipt.
    func wasSentWithoutReceipt(_ act: Action) async throws -> Bool {
        guard Self.mayRunWithoutReceipt(act) else { return false }
        return try await self.memory.incarnation(at: Self.missingReceiptKey(act)) != nil
    }

    private static func mayRunWithoutReceipt(_ act: Action) -> Bool {
        act.repeating == .safe || !act.effectClass.isMutating
    }

    /// Part of stored setting keys, so it must keep its wording.
    private static func missingReceiptKey(_ act: Action) -> String {
        "receipt of \(act.effect.text)"
    }
}

extension CommandReport {
    fileprivate init(_ result: PlainResult) {
        let ending: Ending =
            switch result.ending {
            case .exited(let status): .exited(status: Int(status))
            case .signalled: .signalled(name: "unknown")
            case .timedOut: .timedOut
            case .stopped: .stopped
            case .notStarted(let reason): .notSent(reason: reason)
            case .unknown(let reason): .inDoubt(reason: reason)
            }
        self.init(
            ending,
            standardOutput: result.standardOutput.text,
            standardError: result.standardError.text,
            isOutputCut: result.standardOutput.isTruncated || result.standardError.isTruncated
        )
        self.printedBytes = result.standardOutput.printedBytes(with: result.standardError)
        self.nonUTF8 = result.standardOutput.nonUTF8(with: result.standardError)
    }
}
