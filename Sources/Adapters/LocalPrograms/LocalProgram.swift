// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import RunVocabulary
import Subprocess
import Synchronization
import SystemPackage

/// A short-lived program on this machine, such as a plug-in, with limits on its time and output.
package struct LocalProgram: Sendable {
    package struct Output: Sendable {
        package let status: Int
        package let standardOutput: String
        package let standardError: String
        /// Whether ``standardOutput`` has the printed bytes, without replacement characters for invalid ones.
        package let isUTF8: Bool

        /// The exit status and the last line of the error output.
        package var summary: String {
            let line = self.standardError.plainOutput.split(separator: "\n").last?.prefix(200)
            return "exited with status \(self.status)\(line.map { ": \($0)" } ?? "")"
        }
    }

    package struct Failure: Error {
        /// A predicate, such as "did not end within 5s".
        package let message: String
        package var hasStarted = true
        package var isTimeout = false
    }

    /// `F_SETPIPE_SZ`, which Glibc does not export.
    private static let setPipeSize: Int32 = 1_031
    /// The variables that a plug-in inherits.
    ///
    /// Others may hold the configuration's secrets.
    private static let harmlessVariables = ["PATH", "HOME", "LANG", "TZ"]

    /// The most bytes of each stream.
    package var outputLimit = 64 << 10
    private let words: [String]
    private let environment: Environment

    /// Prepares a plug-in, which gets almost none of this process's environment.
    package init(plugin words: [String]) {
        var variables: [Environment.Key: String] = [:]
        for name in Self.harmlessVariables {
            variables[Environment.Key(stringLiteral: name)] = getenv(name).map { String(cString: $0) }
        }
        self.words = words
        self.environment = .custom(variables)
    }

    /// Prepares a program that gets this process's environment and further variables.
    package init(_ words: [String], adding variables: [String: String]) {
        let pairs = variables.map { (Environment.Key(stringLiteral: $0.key), Optional($0.value)) }
        self.words = words
        self.environment = .inherit.updating(Dictionary(uniqueKeysWithValues: pairs))
    }

    /// Runs the program, and then kills what is left of its process group.
    package func run(input: [UInt8] = [], within limit: Duration) async throws(Failure) -> Output {
        let timeout = Failure(message: "did not end within \(Milliseconds(limit))", isTimeout: true)
        let result = await withTaskGroup(of: Result<Output, Failure>.self) { group in
            group.addTask {
                let processes = ProcessGroup()
                defer { processes.kill() }
                return await withTaskCancellationHandler {
                    await self.execute(input, in: processes)
                } onCancel: {
                    // A child that holds the output open would outlive a program that has already exited.
                    processes.kill()
                }
            }
            group.addTask {
                try? await Task.sleep(for: limit, clock: .continuous)
                return .failure(timeout)
            }
            defer { group.cancelAll() }
            return await group.next()
        }
        return try (result ?? .failure(timeout)).get()
    }

    /// Returns the reading end of a pipe that already holds all of the input, or a file if no pipe is large enough.
    ///
    /// Writing later would raise SIGPIPE if the program exits without reading.
    private static func pipe(holding input: [UInt8]) throws -> FileDescriptor {
        let (reading, writing) = try FileDescriptor.pipe(options: .closeOnExec)
        defer { try? writing.close() }
        // Input that does not fit must not block.
        _ = fcntl(writing.rawValue, F_SETFL, O_NONBLOCK)
        _ = fcntl(writing.rawValue, Self.setPipeSize, Int32(clamping: input.count))
        do {
            try writing.writeAll(input)
        } catch {
            try? reading.close()
            return try self.memoryFile(holding: input)
        }
        return reading
    }

    private static func memoryFile(holding input: [UInt8]) throws -> FileDescriptor {
        let file = FileDescriptor(rawValue: clinux_memory_file("input"))
        do {
            // Writing at an offset leaves the position at the start.
            try file.writeAll(toAbsoluteOffset: 0, input)
        } catch {
            try? file.close()
            throw error
        }
        return file
    }

    private func execute(_ input: [UInt8], in processes: ProcessGroup) async -> Result<Output, Failure> {
        var options = PlatformOptions()
        options.createSession = true
        options.teardownSequence = [.send(signal: .kill, toProcessGroup: true, allowedDurationToNextStep: .seconds(1))]
        let program = self.words.first ?? ""
        do {
            let pipe = try Self.pipe(holding: input)
            defer { try? pipe.close() }
            let result = try await Subprocess.run(
                program.utf8.contains(UInt8(ascii: "/")) ? .path(.init(program)) : .name(program),
                arguments: Arguments(Array(self.words.dropFirst())),
                environment: self.environment,
                platformOptions: options,
                input: .fileDescriptor(pipe, closeAfterSpawningProcess: false),
                output: .bytes(limit: self.outputLimit),
                error: .bytes(limit: self.outputLimit)
            ) { execution in
                processes.leader.store(execution.processIdentifier.value, ordering: .sequentiallyConsistent)
            }
            switch result.terminationStatus {
            case .exited(let status):
                let texts = [result.standardOutput, result.standardError].map { String(decoding: $0, as: UTF8.self) }
                let isUTF8 = texts[0].utf8.elementsEqual(result.standardOutput)
                return .success(
                    Output(status: Int(status), standardOutput: texts[0], standardError: texts[1], isUTF8: isUTF8)
                )
            case .signaled(let signal): return .failure(Failure(message: "was killed by signal \(signal)"))
            }
        } catch let error as SubprocessError where error.code == .outputLimitExceeded {
            return .failure(Failure(message: "printed more than \(self.outputLimit >> 10) KiB"))
        } catch let error as SubprocessError where [.executableNotFound, .spawnFailed].contains(error.code) {
            return .failure(
                Failure(message: "cannot be started; check its path and that it is executable", hasStarted: false)
            )
        } catch {
            return .failure(Failure(message: "failed: \(error)"))
        }
    }
}

private final class ProcessGroup: Sendable {
    /// Zero before the program has started, and after the group has been killed.
    let leader = Atomic<pid_t>(0)

    func kill() {
        let leader = self.leader.exchange(0, ordering: .sequentiallyConsistent)
        if leader > 0 {
            Glibc.kill(-leader, SIGKILL)
        }
    }
}
