// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import HostCommands
import ProbeZooKeeper
import Probes
import RunPlan
import RunVocabulary

/// Probes that run a command on the node.
extension LiveProbeRunner {
    private static let diskRetryDelay = Duration.seconds(1)
    /// The time that must be left for a second reading of a disk.
    private static let diskRetryMinimum = Duration.seconds(10)

    /// Runs `words`; a first word that begins with `#!` is a script, and the other words are its arguments.
    func askSSH(_ words: [String], of node: Node, _ timeout: Milliseconds) async -> [String: Fact] {
        var command = words.map { ShellWord($0) }
        if let script = words.first, script.hasPrefix("#!") {
            command = ReceiptCommand.script(script, arguments: Array(command.dropFirst()))
        }
        let start = ContinuousClock.now
        do {
            let output = try await self.run(
                command,
                on: node,
                local: self.localEnvironment,
                timeout: timeout,
                outputLimit: self.outputLimit
            )
            var facts: [String: Fact] = [
                "answered": .bool(true),
                "exit_status": .int(Int64(output.exitStatus)),
                "stdout": .string(String(decoding: output.standardOutput, as: UTF8.self)),
                "stderr": .string(String(decoding: output.standardError, as: UTF8.self)),
                "latency": .span(Milliseconds(ContinuousClock.now - start)),
                "problem": .string(""),
            ]
            let cut = (output.isOutputCut ? ["stdout"] : []) + (output.isErrorCut ? ["stderr"] : [])
            facts[OutputLimit.cutFact] = cut.isEmpty ? nil : .strings(cut)
            return facts
        } catch {
            return .failed(error.kind, error.message)
        }
    }

    /// Runs a command, unless the host's SSH port is still silent.
    private func run(
        _ command: [ShellWord],
        on node: Node,
        local: LocalEnvironment? = nil,
        timeout: Milliseconds,
        outputLimit: Int
    ) async throws(SSHProbeRunner.Problem) -> SSHProbeRunner.Output {
        // A host behind a jump host has no port that the prober could try.
        guard local == nil, let access = node.ssh, access.jumps?.isEmpty ?? true,
            let port = UInt16(exactly: access.port)
        else {
            return try await self.ssh.run(command, on: node, local: local, timeout: timeout, outputLimit: outputLimit)
        }
        if let outcome = await self.prober.silence(at: access.address, port: port, within: timeout.duration) {
            throw SSHProbeRunner.Problem(message: "cannot log in to \(node.name) (port \(port)): \(outcome)")
        }
        let start = ContinuousClock.now
        do {
            let output = try await self.ssh.run(command, on: node, timeout: timeout, outputLimit: outputLimit)
            self.prober.record(.completed, after: .now - start, at: access.address, port: port)
            return output
        } catch {
            if error.kind == .silent, !error.hasStarted {
                self.prober.record(.timedOut(phase: .connect), after: .now - start, at: access.address, port: port)
            }
            throw error
        }
    }

    /// Reads a member's disk, and repeats a failed reading once if enough time is left.
    ///
    /// A busy host may drop a connection, or fail to start a process.
    func readDisk(of node: Node, _ timeout: Milliseconds) async -> ZooKeeperDiskState {
        let deadline = ContinuousClock.now + timeout.duration
        let first = await self.readDiskOnce(of: node, timeout)
        let left = ContinuousClock.now.duration(to: deadline) - Self.diskRetryDelay
        guard case .unknown = first.verdict, left >= Self.diskRetryMinimum,
            (try? await Task.sleep(for: Self.diskRetryDelay)) != nil
        else {
            return first
        }
        return await self.readDiskOnce(of: node, Milliseconds(left))
    }

    private func readDiskOnce(of node: Node, _ timeout: Milliseconds) async -> ZooKeeperDiskState {
        guard let data = node.dataDir else {
            return .unknown("\(node.name) has no data_dir in the configuration")
        }
        let arguments = DiskStateScript.arguments(dataDirectory: data, logDirectory: node.logDir)
        let command = ReceiptCommand.script(DiskStateScript.text, arguments: arguments.map { ShellWord($0) })
        do {
            let output = try await self.run(
                command,
                on: node,
                timeout: timeout,
                outputLimit: DiskStateScript.outputLimit
            )
            guard output.exitStatus == 0 else {
                let words = String(decoding: output.standardError.prefix(200), as: UTF8.self)
                return .unknown("the disk check exited with status \(output.exitStatus): \(words)")
            }
            guard !output.isOutputCut else {
                return .unknown("the disk check printed more than \(DiskStateScript.outputLimit) bytes")
            }
            return ZooKeeperDiskState(scriptOutput: output.standardOutput)
        } catch {
            return .unknown(
                error.message + (error.outputCount == 0 ? "" : " (\(error.outputCount) bytes of output arrived)")
            )
        }
    }
}
