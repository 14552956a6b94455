// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Glibc
import LocalPrograms
import RunVocabulary
import SelfhealEngine
import SystemIO

/// Verifies or simulates in a child process of the same program, which has limits on its memory and time.
///
/// The child has a low priority, so it does not delay probes or runs, and its memory returns to the system when it ends.
package enum AnalysisProcess {
    enum Job: Sendable, Codable {
        case verify(AnalysisInput)
        case simulate(AnalysisInput, SimulationOptions, down: [String])

        /// A caller waits for a simulation, which the lowest priority would starve on a busy machine.
        fileprivate var niceness: Int32 {
            switch self {
            case .verify: 19
            case .simulate: 5
            }
        }
    }

    private struct Request: Sendable, Codable {
        let job: Job
        let memoryBytes: Int
    }

    private struct Reply<Value: Codable>: Codable {
        var value: Value?
        var failure: ControlFailure?
    }

    /// The only argument with which the program must call ``main()``.
    package static let argument = "--analyze-for-daemon"

    private static let memoryLimit = 256 << 20
    private static let outputLimit = 4 << 20
    private static let memoryStatus: Int32 = 12
    private static let checkMicroseconds: UInt32 = 10_000

    /// Returns the memory for one child: what the daemon's own limit leaves, up to a fixed limit.
    static func memoryBytes(daemonLimit: Int?) -> Int {
        let left = daemonLimit.map { $0 - ProcessUsage().residentBytes } ?? .max
        return min(max(left, 0), self.memoryLimit)
    }

    /// Runs a job; a child that fails or exceeds a limit is reported as `unavailable`.
    static func run<Value: Codable>(
        _ job: Job,
        memoryBytes: Int,
        within timeLimit: Duration
    ) async throws(ControlFailure) -> Value {
        // This path names the running version, even after an upgrade has replaced the file.
        var program = LocalProgram(plugin: ["/proc/self/exe", self.argument])
        program.outputLimit = self.outputLimit
        let reply: Reply<Value>
        do {
            let input = try JSONEncoding.encode(Request(job: job, memoryBytes: memoryBytes)).bytes
            let output = try await program.run(input: input, within: timeLimit)
            guard output.status != self.memoryStatus else {
                let origin = memoryBytes < self.memoryLimit ? "'monitoring.memory_limit_mb' leaves" : "it may use"
                throw self.failure("needed more than the \(memoryBytes >> 20) MB of memory that \(origin)")
            }
            guard output.status == 0 else {
                throw self.failure(output.summary)
            }
            reply = try JSONDecoding.decode(from: JSON(parsing: output.standardOutput))
        } catch {
            throw error as? ControlFailure
                ?? self.failure((error as? LocalProgram.Failure)?.message ?? "failed: \(error)")
        }
        guard let value = reply.value else {
            throw reply.failure ?? self.failure("returned no result")
        }
        return value
    }

    private static func failure(_ predicate: String) -> ControlFailure {
        ControlFailure(
            .unavailable,
            "the daemon's analysis process \(predicate)",
            help: "'selfheal verify' and 'selfheal simulate' are not bound by the daemon's limits"
        )
    }

    // MARK: The child

    /// Performs the request on standard input, and exits early if it exceeds its memory or the daemon ends.
    package static func main() -> Never {
        let parent = getppid()
        guard let request = try? self.readRequest() else {
            _exit(EXIT_FAILURE)
        }
        // The kernel ends this process first if memory runs out. Where it schedules by session, 'nice' is not enough.
        for (file, value) in [("oom_score_adj", 1_000), ("autogroup", request.job.niceness)] {
            let descriptor = open("/proc/self/\(file)", O_WRONLY | O_CLOEXEC)
            _ = write(descriptor, "\(value)", "\(value)".utf8.count)
            close(descriptor)
        }
        let isStarted = BackgroundThread.start(name: "analysis") {
            // On Linux this affects only the calling thread, so the checks below stay on time.
            _ = nice(request.job.niceness)
            switch request.job {
            case .verify(let input):
                // A search that stops by itself can still report the violations that it has found.
                let limit = request.memoryBytes / 8 * 7
                self.exit(with: BackgroundVerifier.verify(input) { ProcessUsage().allocatedBytes < limit })
            case .simulate(let input, let options, let down):
                self.exit(with: BackgroundSimulator.summary(of: input, options, down: Set(down)))
            }
        }
        while isStarted, getppid() == parent {
            guard ProcessUsage().allocatedBytes <= request.memoryBytes else {
                _exit(self.memoryStatus)
            }
            usleep(self.checkMicroseconds)
        }
        _exit(EXIT_FAILURE)
    }

    private static func readRequest() throws -> Request {
        var (bytes, buffer) = ([UInt8](), [UInt8](repeating: 0, count: 64 << 10))
        while case let count = read(STDIN_FILENO, &buffer, buffer.count), count > 0 {
            bytes += buffer[..<count]
        }
        return try JSONDecoding.decode(from: JSON(parsing: bytes, limits: .ofStoredData))
    }

    private static func exit<Value: Codable>(with result: Result<Value, ControlFailure>) -> Never {
        var reply = Reply<Value>()
        switch result {
        case .success(let value): reply.value = value
        case .failure(let failure): reply.failure = failure
        }
        var rest = ((try? JSONEncoding.encode(reply).bytes) ?? [])[...]
        while case let count = rest.withUnsafeBytes({ write(STDOUT_FILENO, $0.baseAddress, $0.count) }), count > 0 {
            rest = rest.dropFirst(count)
        }
        _exit(rest.isEmpty ? EXIT_SUCCESS : EXIT_FAILURE)
    }
}
