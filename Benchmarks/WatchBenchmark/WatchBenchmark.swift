// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlService
import Glibc
import Logging
import Monitoring
import ProbeZooKeeper
import Probes
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunPorts
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import Synchronization
import SystemIO
import WatchSettings

/// Measures the cost of probing a cluster with the real daemon and prober, including the store, schedule, tasks, node
/// health and metrics.
///
/// Only the query differs from production. It is `ruok`, which all the compared probers support.
@main
enum WatchBenchmark {
    private static let usage = """
        usage: WatchBenchmark round COUNT PORT WIDTH

        Looks once at COUNT targets on 127.0.0.77, PORT and those behind it, WIDTH at a time, and prints one line of JSON.
        'ProbeFloor targets COUNT PORT' makes them.
        """

    static func main() async throws {
        let words = Array(CommandLine.arguments.dropFirst())
        let numbers = words.dropFirst().compactMap { Int($0) }
        guard words.first == "round", words.count == 4, numbers.count == 3, (1...100_000).contains(numbers[0]),
            (1...65_535).contains(numbers[1]), numbers[0] + numbers[1] <= 65_536, (1...10_000).contains(numbers[2])
        else {
            let text = self.usage + "\n"
            _ = write(STDERR_FILENO, text, text.utf8.count)
            exit(2)
        }
        try await self.round(count: numbers[0], port: numbers[1], width: numbers[2])
    }

    private static func round(count: Int, port: Int, width: Int) async throws {
        let template = Array("/tmp/selfheal-bench.XXXXXX".utf8CString)
        var name = template
        guard mkdtemp(&name) != nil else {
            throw EngineError("a folder for the store cannot be made")
        }
        let directory = String(decoding: name.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        let engine = try Engine.open(try self.configuration(directory, count: count, port: port, width: width))
        let control = try ControlService(engine)
        let looker = try CountingProber(width: width)
        let daemon = Daemon(
            control: control,
            runbooks: [],
            dependencies: Daemon.Dependencies(
                logger: Logger(clock: engine.clock) { _ in },
                observer: { _ in Nobody() },
                nextRun: { "none" },
                monitors: looker
            )
        )
        let resident = self.residentBytes()
        let watch = Task { try await daemon.run() }
        let limit = ContinuousClock.now + .seconds(120)
        while daemon.lastRound == nil, ContinuousClock.now < limit {
            try await Task.sleep(for: .milliseconds(1))
        }
        let end = Moment()
        let took = (end.wall - looker.began.wall, end.cpu - looker.began.cpu)
        let grown = self.residentBytes() - resident
        let good = looker.good
        print(
            "{\"ok\":\(good),\"bad\":\(count - good),\"s\":\(took.0),\"cpu\":\(took.1),"
                + "\"rss_mb\":\(self.residentBytes() / 1_048_576),\"grown_kb_a_node\":\(grown / 1_024 / Double(count))}"
        )
        looker.end()
        watch.cancel()
        _ = await watch.result
        await control.close()
        for file in ["", "-wal", "-shm"] {
            unlink("\(directory)/store/selfheal.db\(file)")
        }
        exit(good == count ? 0 : 1)
    }

    private static func configuration(
        _ directory: String,
        count: Int,
        port: Int,
        width: Int
    ) throws -> SelfhealConfiguration {
        let text = """
            cluster: { name: bench, kafka_brokers: [{ name: n, host: 127.0.0.77, port: 1 }] }
            store: { folder: "\(directory)/store" }
            """
        let document = YAMLDocument.parse(SourceFile(path: "selfheal.yaml", text: text), features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: directory)
        guard var configuration = loaded.configuration, let model = configuration.inventory.nodes.first else {
            throw EngineError("the configuration cannot be read: \(loaded.diagnostics)")
        }
        configuration.inventory.nodes = (0..<count).map { index in
            var node = model
            let digits = String(index)
            node.name = NodeName("n" + String(repeating: "0", count: 6 - digits.count) + digits)
            node.ports = ["broker": port + index]
            return node
        }
        configuration.watch.width = width
        // Probe all nodes at once, up to the concurrency limit.
        configuration.watch.every = Milliseconds(20)
        return configuration
    }

    private static func residentBytes() -> Double {
        guard let file = fopen("/proc/self/statm", "re") else {
            return 0
        }
        defer { fclose(file) }
        var (all, resident) = (0, 0)
        _ = withUnsafeMutablePointer(to: &all) { all in
            withUnsafeMutablePointer(to: &resident) { resident in
                withVaList([all, resident]) { vfscanf(file, "%ld %ld", $0) }
            }
        }
        return Double(resident) * Double(sysconf(Int32(_SC_PAGESIZE)))
    }
}

/// The wall-clock time and the process CPU time, in seconds.
private struct Moment {
    let wall = Self.seconds(CLOCK_MONOTONIC)
    let cpu = Self.seconds(CLOCK_PROCESS_CPUTIME_ID)

    private static func seconds(_ clock: clockid_t) -> Double {
        var time = timespec()
        clock_gettime(clock, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }
}

/// Probes each node once.
///
/// A second probe of a node waits until the measurement ends.
private final class CountingProber: ProbeRunner {
    private struct State {
        /// The start of the first probe.
        ///
        /// Earlier work, such as opening the store, is not measured.
        var began = Moment()
        var asked: Set<NodeName> = []
        var good = 0
        var isOver = false
        var waiting: [CheckedContinuation<Void, Never>] = []
    }

    private let prober: SocketProber
    private let state = Mutex(State())

    init(width: Int) throws {
        self.prober = try SocketProber(limits: SocketProber.Limits(sockets: width))
    }

    var began: Moment {
        self.state.withLock { $0.began }
    }

    var good: Int {
        self.state.withLock { $0.good }
    }

    func end() {
        let waiting = self.state.withLock { state in
            state.isOver = true
            return state.waiting
        }
        for continuation in waiting {
            continuation.resume()
        }
    }

    var executor: (any TaskExecutor)? { self.prober.executor }

    func probe(_ order: ProbeRequest, in inventory: Inventory) async -> [ProbeReport] {
        []
    }

    func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
        guard let name = nodes.first, let node = inventory[name],
            let port = node.port(named: "broker").flatMap({ UInt16(exactly: $0) })
        else {
            return []
        }
        let isFirst = self.state.withLock { state in
            if state.asked.isEmpty {
                state.began = Moment()
            }
            return state.asked.insert(name).inserted
        }
        guard isFirst else {
            await self.waitForTheEnd()
            return []
        }
        let probe = ZooKeeperProbe(address: node.host, clientPort: port, timeout: .seconds(5))
        switch await probe.sendWord(.ruok, using: self.prober) {
        case .text("imok"):
            self.state.withLock { $0.good += 1 }
            return [
                ProbeReport(
                    target: name,
                    facts: ["answered": .bool(true), "serving": .bool(true), "problem": .string("")]
                )
            ]
        case .refused:
            return [ProbeReport(target: name, facts: ["answered": .bool(false), "serving": .bool(false)])]
        case let other:
            return [ProbeReport(target: name, facts: ["problem": .string("\(other)")])]
        }
    }

    private func waitForTheEnd() async {
        await withCheckedContinuation { continuation in
            let isOver = self.state.withLock { state in
                if !state.isOver {
                    state.waiting.append(continuation)
                }
                return state.isOver
            }
            if isOver {
                continuation.resume()
            }
        }
    }
}

private struct Nobody: RunObserver {
    func happened(_ event: RunEvent, in run: RunID) {}
    func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {}
    func printed(_ output: CommandOutput, in run: RunID) {}
}
