// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import HostCommands
import Probes
import RunPlan
import RunVocabulary

/// Probes that run a command on the node.
extension LiveProbeRunner {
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
            let nonUTF8 = OutputText.nonUTF8(among: ["stdout": output.standardOutput, "stderr": output.standardError])
            facts[OutputText.nonUTF8Fact] = nonUTF8.map { .strings($0) }
            return facts
        } catch {
            return .failed(error.kind, error.message)
        }
    }

    /// Runs a command, unless the host's SSH port is still silent.
    func run(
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
}
