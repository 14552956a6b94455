// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Glibc
import Subprocess
import Synchronization
import SystemIO
import SystemPackage

/// Runs a program on the engine's machine with `/bin/sh -c`, in its own session.
///
/// ```
///     started ──EOF and exit──▶ exited
///        │ time is up, or cancelled: TERM, KILL
///        ├── no descendant is left ───────────▶ ended
///        └── one is ──────────────────────────▶ broken
/// ```
///
/// A process that has detached itself may hold the pipe open indefinitely. The transport does not wait for it beyond the
/// timeout.
struct LocalTransport: ShellTransport {
    /// The time from TERM to KILL, and from KILL to giving up.
    private static let grace = Duration.seconds(2)

    let environment: LocalEnvironment

    func run(
        _ script: RemoteScript,
        timeout: Duration,
        onBytes: @escaping @Sendable ([UInt8]) -> Void
    ) async -> ShellResult {
        // The script may have started a command with a receipt, which must outlive it.
        await self.launch(script, timeout: timeout, endsDescendants: false) { stream, bytes in
            if stream == .standardOutput {
                onBytes(bytes)
            }
        }
    }

    var killsOnTimeout: Bool { true }

    func stream(
        _ script: RemoteScript,
        timeout: Duration,
        onOutput: @escaping @Sendable (ReceiptAnswerParser.Stream, [UInt8]) -> Void
    ) async -> ShellResult {
        await self.launch(script, timeout: timeout, endsDescendants: true, onOutput: onOutput)
    }

    private func launch(
        _ script: RemoteScript,
        timeout: Duration,
        endsDescendants: Bool,
        onOutput: @escaping @Sendable (ReceiptAnswerParser.Stream, [UInt8]) -> Void
    ) async -> ShellResult {
        let shell = LocalShell(environment: self.environment, endsDescendants: endsDescendants)
        let task = Task.immediate { await shell.run(script, onOutput: onOutput) }
        let timer = Task {
            guard (try? await Task.sleep(for: timeout, clock: .continuous)) != nil else {
                return
            }
            await shell.end(.timeIsUp, after: "\(timeout)", grace: Self.grace)
        }
        let waiter = Task { shell.settle(await task.value) }
        defer {
            timer.cancel()
            waiter.cancel()
        }
        return await withTaskCancellationHandler {
            await shell.result()
        } onCancel: {
            // Use a detached task, because a cancelled one could not wait for the grace period.
            Task.detached { await shell.end(.cancelled, after: "a stop", grace: Self.grace) }
        }
    }
}

/// One local shell and its single result.
private final class LocalShell: Sendable {
    private struct State {
        var processes: LocalProcesses?
        var hasStarted = false
        var isEnding = false
        var result: ShellResult?
        var waiting: CheckedContinuation<ShellResult, Never>?
    }

    private let environment: LocalEnvironment
    private let endsDescendants: Bool
    private let state = Mutex(State())

    init(environment: LocalEnvironment, endsDescendants: Bool) {
        self.environment = environment
        self.endsDescendants = endsDescendants
    }

    func run(
        _ script: RemoteScript,
        onOutput: @escaping @Sendable (ReceiptAnswerParser.Stream, [UInt8]) -> Void
    ) async -> ShellResult {
        var options = PlatformOptions()
        options.createSession = true
        do {
            let input = FileDescriptor(rawValue: try InputFile.open(holding: script.standardInput))
            defer { try? input.close() }
            let result = try await Subprocess.run(
                .path("/bin/sh"),
                arguments: ["-c", script.commandLine],
                environment: self.environment.forSubprocess,
                platformOptions: options,
                input: .fileDescriptor(input, closeAfterSpawningProcess: false),
                output: .sequence,
                error: .sequence
            ) { execution in
                let processes = LocalProcesses(
                    of: execution.processIdentifier.value,
                    withDescendants: self.endsDescendants
                )
                self.state.withLock { state in
                    state.processes = processes
                    state.hasStarted = true
                }
                try await withThrowingDiscardingTaskGroup { group in
                    group.addTask {
                        for try await buffer in execution.standardError {
                            onOutput(.standardError, buffer.withUnsafeBytes { Array($0) })
                        }
                    }
                    for try await buffer in execution.standardOutput {
                        onOutput(.standardOutput, buffer.withUnsafeBytes { Array($0) })
                    }
                }
            }
            switch result.terminationStatus {
            case .exited(let status): return .exited(status: status, standardError: [])
            case .signaled: return .exited(status: nil, standardError: [])
            }
        } catch {
            let reason = "the local shell could not be run: \(error)"
            return self.state.withLock({ $0.hasStarted }) ? .broken(reason: reason) : .notSent(reason: reason)
        }
    }

    func result() async -> ShellResult {
        await withCheckedContinuation { continuation in
            let known = self.state.withLock { state in
                if state.result == nil {
                    state.waiting = continuation
                }
                return state.result
            }
            if let known {
                continuation.resume(returning: known)
            }
        }
    }

    /// Reports the shell's own exit.
    ///
    /// A forced end is reported by the code that forced it.
    func settle(_ result: ShellResult) {
        self.deliver(result, isEnding: false)
    }

    private func deliver(_ result: ShellResult, isEnding: Bool) {
        let waiting = self.state.withLock { state -> CheckedContinuation<ShellResult, Never>? in
            guard state.result == nil, state.isEnding == isEnding else {
                return nil
            }
            state.result = result
            defer { state.waiting = nil }
            return state.waiting
        }
        waiting?.resume(returning: result)
    }

    /// Kills the shell's processes, and reports whether they are gone.
    func end(_ cause: ShellResult.EarlyEnd, after what: String, grace: Duration) async {
        let isFirst = self.state.withLock { state in
            guard !state.isEnding, state.result == nil else {
                return false
            }
            state.isEnding = true
            return true
        }
        guard isFirst else {
            return
        }
        guard var processes = await self.processes(within: grace) else {
            self.deliver(
                .broken(reason: "the start of the local shell was not confirmed before \(what)"),
                isEnding: true
            )
            return
        }
        for signal in [SIGTERM, SIGKILL] {
            processes.signal(signal)
            if await processes.end(within: grace) {
                guard !processes.haveDetached else {
                    break
                }
                self.deliver(.ended(cause), isEnding: true)
                return
            }
        }
        self.deliver(
            .broken(reason: "the local shell did not exit after \(what); its child processes may still be running"),
            isEnding: true
        )
    }

    /// Waits for the session id, because the shell may start before it is recorded.
    private func processes(within grace: Duration) async -> LocalProcesses? {
        let end = ContinuousClock.now + grace
        while ContinuousClock.now < end {
            if let processes = self.state.withLock({ $0.processes }) {
                return processes
            }
            try? await Task.sleep(for: .milliseconds(5))
        }
        return nil
    }
}
