// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

/// Tests the source conventions, with a helpful message for each violation.
@Suite struct SourceTidyTests {
    static let pure = [
        "RunVocabulary", "RunbookSource", "CELExpressions", "CronCalendar", "RunPlan", "RunbookLanguage",
        "RunbookCompiler", "RunCore", "KeyTables", "ShellSyntax",
        "RunbookEditor", "LanguageServer", "RunVerifier", "CommandReceipts", "Doctor", "SelfhealConfiguration",
        "RunReplay", "RunReports", "RunSimulator", "RunbookTesting", "Monitoring", "ProblemTracking", "RunPorts",
        "RunStorage",
        "RootCauses", "IncidentReports",
        "ControlAPI", "InventoryImport", "Outbox", "RunActions", "WatchSettings",
    ]

    @Test(arguments: pure)
    func `a pure module imports nothing that does I/O`(module: String) throws {
        let worldly = /^\s*(\w+ )?import (Foundation\w*|Dispatch|Glibc|Musl|NIO\w*|CLinux|CLib\w+)\b/
        for file in try Repository.swiftFiles(ofModule: module) {
            for (number, line) in file.lines where line.contains("import ") && line.contains(worldly) {
                Issue.record("\(file.path):\(number): \(module) is pure; this belongs in a driver")
            }
        }
    }

    @Test(arguments: pure)
    func `a pure module neither waits nor reads a clock`(module: String) throws {
        let impure = [
            "Task {", "Date()", ".random(", "ContinuousClock", "SuspendingClock", "SystemRandomNumberGenerator",
        ]
        for file in try Repository.swiftFiles(ofModule: module) {
            for (number, line) in file.lines where impure.contains(where: { line.contains($0) }) {
                if !line.contains(/^\s*\/\//) {
                    Issue.record("\(file.path):\(number): time and chance come into \(module) as arguments")
                }
            }
        }
    }

    @Test(arguments: ["SelfhealEngine", "RunExecutor"])
    func `the engine sleeps only on a clock that it is given`(module: String) throws {
        for file in try Repository.swiftFiles(ofModule: module) {
            for (number, line) in file.lines where line.contains("sleep(") {
                if line.contains(/(Task\.|Thread\.|Clock\(\)\.|u|nano)sleep\(/) {
                    Issue.record("\(file.path):\(number): take a WallClock, so that tests can use virtual time")
                }
            }
        }
    }

    @Test(arguments: [
        ("CLibssh", "SSHClient"), ("CLibcurl", "CurlTransfer"),
        ("CLibYAML", "RunbookYAML"), ("CLibpq", "PostgresClient"),
    ])
    func `a C library is imported only by its wrapper`(library: String, wrapper: String) throws {
        for file in try Repository.swiftFiles(under: "Sources") where !file.path.contains("/\(wrapper)/") {
            for (number, line) in file.lines where line.contains("import \(library)") {
                Issue.record("\(file.path):\(number): only \(wrapper) imports \(library)")
            }
        }
    }

    @Test func `the HTTP library is imported privately by the server and the WebSocket client`() throws {
        let library = /^\s*(\w+ )*import (\w+ )?(Hummingbird|NIO|HTTPTypes\b)/
        for directory in ["Sources", "Tests", "Benchmarks"] {
            for file in try Repository.swiftFiles(under: directory) {
                for (number, line) in file.lines where line.contains("import ") && line.contains(library) {
                    let isAtHome = ["Sources/Server/HTTPService/", "Sources/Adapters/WebSocketClient/"].contains(
                        where: file.path.hasPrefix
                    )
                    if !isAtHome || line.hasPrefix("package ") || line.hasPrefix("public ") {
                        Issue.record("\(file.path):\(number): only HTTPService and WebSocketClient may import it")
                    }
                }
            }
        }
    }

    @Test func `only the executable prints`() throws {
        for file in try Repository.swiftFiles(under: "Sources") where !file.path.hasPrefix("Sources/CLI/selfheal/") {
            for (number, line) in file.lines where line.contains("rint(") || line.contains("dump(") {
                if line.contains(/(^|[^.\w])(print|debugPrint|dump)\(/), !line.contains(/^\s*\/\//) {
                    Issue.record("\(file.path):\(number): what is to be seen goes through the caller")
                }
            }
        }
    }

    @Test func `every Swift file has a license header`() throws {
        let header = "// Selfheal\n// SPDX-License-Identifier: Apache-2.0\n"
        for directory in ["Sources", "Tests", "Benchmarks", "Fuzzing"] {
            for file in try Repository.swiftFiles(under: directory) where !file.text.hasPrefix(header) {
                Issue.record("\(file.path) does not begin with the two lines of the header")
            }
        }
    }

    /// The maximum number of lines in a file.
    ///
    /// Split a longer file by responsibility, not by kind of declaration.
    private static let lineLimit = 800

    @Test func `no file exceeds the length limit`() throws {
        for directory in ["Sources", "Tests", "Benchmarks", "Fuzzing"] {
            for file in try Repository.swiftFiles(under: directory) where file.lines.count > Self.lineLimit {
                Issue.record("\(file.path) has \(file.lines.count) lines; split it by what it decides")
            }
        }
    }

    @Test func `no comment contains a to-do marker`() throws {
        // Split the words, so that this file does not match itself.
        let words = ["TO" + "DO", "FIX" + "ME"]
        for directory in ["Sources", "Tests", "Benchmarks", "Fuzzing"] {
            for file in try Repository.swiftFiles(under: directory) {
                for (number, line) in file.lines where words.contains(where: { line.contains($0) }) {
                    Issue.record("\(file.path):\(number): finish it, or open an issue")
                }
            }
        }
    }

    @Test func `no placeholder is left`() throws {
        for path in try Repository.paths(under: "").filter({ $0.hasSuffix("/Placeholder.swift") }) {
            let directory = String(path.dropLast("/Placeholder.swift".count))
            let others = try Repository.swiftFiles(under: directory).count - 1
            #expect(others == 0, "\(path) stands beside real code")
        }
    }

    // A file that names a machine-specific directory works only on that machine.
    @Test func `no file mentions the development environment`() throws {
        let places = ["/wo" + "rk/", "/fa" + "rm/", "swift-" + "packages"]
        for file in try Repository.textFiles() {
            for place in places {
                if let range = file.text.range(of: place) {
                    Issue.record("\(file.path):\(file.number(of: range.lowerBound)) speaks of '\(place)'")
                }
            }
        }
    }
}
