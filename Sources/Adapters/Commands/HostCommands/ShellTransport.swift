// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import RunVocabulary
import SSHClient

/// Carries one sh program to a shell and its answer back.
protocol ShellTransport: Sendable {
    /// Runs the program and hands its standard output to `onBytes` as it comes, in order.
    func run(
        _ script: RemoteScript,
        timeout: Duration,
        onBytes: @escaping @Sendable ([UInt8]) -> Void
    ) async -> ShellResult
    /// Runs the program and hands all bytes of both streams to `onOutput`, however many there are.
    func stream(
        _ script: RemoteScript,
        timeout: Duration,
        onOutput: @escaping @Sendable (ReceiptAnswerParser.Stream, [UInt8]) -> Void
    ) async -> ShellResult
    /// Whether the transport itself kills the program's session when the timeout passes.
    var killsOnTimeout: Bool { get }
    /// The same, which sends nothing if there is an objection once the shell is reached.
    func heeding(_ objection: @escaping @Sendable () -> String?) -> Self
}

extension ShellTransport {
    /// Where it is reached at once, whoever objects has done so before.
    func heeding(_ objection: @escaping @Sendable () -> String?) -> Self { self }
}

enum ShellResult: Hashable, Sendable {
    case exited(status: Int32?, standardError: [UInt8])
    /// Nothing of it can have run.
    case notSent(reason: String)
    /// It may have run, wholly or in part.
    case broken(reason: String)
    /// It was ended before its own end, and nothing of its session is left. Only this machine's shell can be so sure.
    case ended(EarlyEnd)

    enum EarlyEnd: Hashable, Sendable {
        case timeIsUp
        case cancelled
    }
}

/// Over SSH.
struct SSHTransport: ShellTransport {
    let client: SSHClient
    let host: SSHHost
    var objection: (@Sendable () -> String?)?

    func heeding(_ objection: @escaping @Sendable () -> String?) -> Self {
        Self(client: self.client, host: self.host, objection: objection)
    }

    var killsOnTimeout: Bool { false }

    func run(
        _ script: RemoteScript,
        timeout: Duration,
        onBytes: @escaping @Sendable ([UInt8]) -> Void
    ) async -> ShellResult {
        await self.send(script, timeout: timeout, keeping: Self.outputLimit) { chunk in
            if chunk.stream == .standardOutput {
                onBytes(chunk.bytes)
            }
        }
    }

    func stream(
        _ script: RemoteScript,
        timeout: Duration,
        onOutput: @escaping @Sendable (ReceiptAnswerParser.Stream, [UInt8]) -> Void
    ) async -> ShellResult {
        await self.send(script, timeout: timeout, keeping: nil) { chunk in
            onOutput(chunk.stream == .standardOutput ? .standardOutput : .standardError, chunk.bytes)
        }
    }

    /// Without a `limit`, nothing is kept and `onOutput` sees everything.
    private func send(
        _ script: RemoteScript,
        timeout: Duration,
        keeping limit: Int?,
        onOutput: @escaping @Sendable (SSHOutputChunk) -> Void
    ) async -> ShellResult {
        do throws(SSHError) {
            let result = try await self.client.run(
                script.commandLine,
                on: self.host,
                standardInput: script.standardInput,
                timeout: timeout,
                outputLimit: limit ?? 0,
                streamsAllOutput: limit == nil,
                onOutput: onOutput,
                objection: self.objection
            )
            return .exited(status: result.exitStatus, standardError: result.standardError)
        } catch {
            return error.commandMayHaveStarted ? .broken(reason: error.message) : .notSent(reason: error.message)
        }
    }

    /// Both streams of a command at their limit, head and tail, with room for the frames.
    private static let outputLimit = 8 << 20
}
