// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import Doctor
import Glibc
import ProjectFiles
import RunReports
import RunStorage
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import SystemIO

/// Gathers the files of a support bundle; a source that fails is noted and left out.
struct SupportBundle {
    struct File {
        let name: String
        let description: String
        let text: String
    }

    private static let daemonTimeout = Duration.seconds(5)
    private static let logFileLimit = 10 << 20
    private static let runLimit = 100

    private(set) var files: [File] = []
    /// What is missing, each with the reason.
    private(set) var gaps: [String] = []

    init(_ loaded: LoadedConfiguration, logFile: String?) async {
        await self.addVersions()
        self.addConfiguration(loaded)
        let configuration = loaded.configuration ?? loaded.partial
        if let configuration {
            await self.addDaemon(configuration)
            await self.addStore(configuration)
        } else {
            self.gaps.append("the daemon and the store, because the configuration's errors hide the store's location")
        }
        if let path = logFile ?? configuration?.logging.file {
            self.addLogFile(path)
        } else if !self.files.contains(where: { $0.name == "log.jsonl" }) {
            self.gaps.append("the log; save it with 'journalctl --unit selfheal > FILE', and pass --log FILE")
        }
        self.addIndex()
    }

    private mutating func add(_ name: String, _ description: String, _ text: String) {
        self.files.append(File(name: name, description: description, text: text.hasSuffix("\n") ? text : text + "\n"))
    }

    private mutating func addVersions() async {
        let system = TextFile.text(of: "/etc/os-release").split(separator: "\n").first { $0.hasPrefix("PRETTY_NAME=") }
        let libraries = DoctorReportText(DoctorReport(libraries: await DoctorCommand.libraries()), width: 120).libraries
        let lines: [String] = [
            "selfheal \(Selfheal.version)",
            system.map { String($0.drop { $0 != "=" }.dropFirst()) } ?? "unknown system",
            TextFile.text(of: "/proc/version"), libraries,
        ]
        self.add("versions.txt", "Selfheal, the system and the libraries", lines.joined(separator: "\n"))
    }

    private mutating func addConfiguration(_ loaded: LoadedConfiguration) {
        if let effective = EffectiveConfiguration(loaded, withDefaults: true) {
            self.add("configuration.yaml", "the merged configuration, with secrets masked", effective.yaml)
        } else {
            self.gaps.append("the configuration, because its files cannot be merged")
        }
        // A wrong runbook also keeps the daemon from starting.
        let checked = WatchRules.withRunbooksChecked(WatchRules.withMaintenanceChecked(loaded))
        if !checked.diagnostics.isEmpty {
            let text = DiagnosticRenderer(files: checked.files).render(checked.diagnostics)
            self.add("configuration-problems.txt", "the configuration's errors and warnings", text)
        }
    }

    private mutating func addDaemon(_ configuration: SelfhealConfiguration) async {
        let client = OperatorClient(configuration: configuration, timeLimit: Self.daemonTimeout)
        do {
            let status = try await Self.ask(client, .status)
            self.add("daemon.txt", "the daemon's settings, memory, and time per subsystem and thread", status)
            self.add("metrics.txt", "the daemon's metrics", try await Self.ask(client, .metrics))
            var lines = ""
            try await client.readLog(LogRequest(logLines: .max, isFollowing: false)) { lines += $0 + "\n" }
            self.add("log.jsonl", "the log entries that the daemon keeps in memory", lines)
        } catch {
            self.gaps.append(
                "the daemon's timings, metrics and newest entries: \(EngineError(describing: error).message)"
            )
            if let process = StoreState(configuration: configuration).engine {
                let usage = ProcessUsage(of: process)
                let text = "process \(process) uses \(usage.residentBytes >> 20) MB\n\n\(usage.cpuTable)"
                self.add("process.txt", "the memory and CPU time of the process that holds the store", text)
            }
        }
    }

    private static func ask(_ client: OperatorClient, _ request: DebugRequest) async throws -> String {
        let answer = try await client.send(DaemonRequest.debug(request))
        guard answer.isDone else {
            throw EngineError(answer.text)
        }
        return answer.text
    }

    private mutating func addStore(_ configuration: SelfhealConfiguration) async {
        let state = StoreState(configuration: configuration)
        let facts = StoreFacts(
            await StoreAccess.inspect(configuration),
            directory: configuration.storeDirectory,
            freeze: await state.freeze()
        )
        self.add("store.txt", "the state of the store", StoreFinding(facts).summary)
        guard let runs = await state.read({ try await $0.runs(.latest(Self.runLimit)) }) else {
            return self.gaps.append("the runs, because the store cannot be read (see store.txt)")
        }
        self.add("runs.json", "the newest runs, without their parameters", JSON.array(runs.map(\.json)).prettyText)
    }

    private mutating func addLogFile(_ path: String) {
        // Opening a pipe must not block.
        let file = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else {
            return self.gaps.append("the log file '\(path)': \(String(cString: strerror(errno)).lowercased())")
        }
        defer { close(file) }
        let start = max(0, lseek(file, 0, SEEK_END) - Self.logFileLimit)
        var buffer = [UInt8](repeating: 0, count: Self.logFileLimit)
        let count = buffer.withUnsafeMutableBytes { pread(file, $0.baseAddress, $0.count, start) }
        guard count >= 0 else {
            return self.gaps.append("the log file '\(path)': it is not a regular file")
        }
        let bytes = start == 0 ? buffer.prefix(count) : buffer.prefix(count).drop { $0 != 10 }.dropFirst()
        self.add("log-file.txt", "the end of \(path)", String(decoding: bytes, as: UTF8.self))
    }

    private mutating func addIndex() {
        var table = TextTable(["FILE", "CONTENTS"])
        for file in self.files {
            table.add([file.name, file.description])
        }
        let head = "Selfheal support bundle, created \(CalendarText.utc(SystemWallClock().now))"
        self.add(
            "README.txt",
            "",
            ([head, table.text] + self.gaps.map { "Not included: \($0)" }).joined(separator: "\n\n")
        )
    }
}
