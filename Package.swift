// swift-tools-version: 6.2
import PackageDescription

// The directories under Sources are the layers that ARCHITECTURE.md describes. A target is named after its directory.

let strict: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .treatAllWarnings(as: .error),
]

/// The package that provides each external module.
let externalModules: [String: String] = [
    "ArgumentParser": "swift-argument-parser",
    "Crypto": "swift-crypto",
    "CryptoExtras": "swift-crypto",
    "GRDB": "GRDB.swift",
    "GRDBSQLite": "GRDB.swift",
    "HTTPTypes": "swift-http-types",
    "Hummingbird": "hummingbird",
    "HummingbirdCore": "hummingbird",
    "JWTKit": "jwt-kit",
    "Logging": "swift-log",
    "Mustache": "swift-mustache",
    "NIOCore": "swift-nio",
    "NIOHTTP1": "swift-nio",
    "NIOHTTPTypes": "swift-nio-extras",
    "NIOHTTPTypesHTTP1": "swift-nio-extras",
    "NIOPosix": "swift-nio",
    "NIOSSL": "swift-nio-ssl",
    "NIOWebSocket": "swift-nio",
    "Subprocess": "swift-subprocess",
    "SystemPackage": "swift-system",
]

func dependencies(_ modules: [String]) -> [Target.Dependency] {
    modules.map { name in externalModules[name].map { .product(name: name, package: $0) } ?? .target(name: name) }
}

func name(of path: String) -> String {
    String(path.reversed().prefix { $0 != "/" }.reversed())
}

func directory(of path: String) -> String {
    ["Benchmarks/", "Fuzzing/", "Tests/"].contains(where: path.hasPrefix) ? path : "Sources/\(path)"
}

func module(_ path: String, _ imports: [String] = [], settings: [SwiftSetting] = strict) -> Target {
    .target(
        name: name(of: path),
        dependencies: dependencies(imports),
        path: directory(of: path),
        swiftSettings: settings
    )
}

/// A module that wraps C code, and marks each place that needs review with `unsafe`.
func wrapper(_ path: String, _ imports: [String] = []) -> Target {
    module(path, imports, settings: strict + [.strictMemorySafety()])
}

func executable(_ path: String, _ imports: [String] = []) -> Target {
    .executableTarget(
        name: name(of: path),
        dependencies: dependencies(imports),
        path: directory(of: path),
        swiftSettings: strict
    )
}

func cTarget(_ path: String) -> Target {
    .target(name: name(of: path), path: directory(of: path))
}

func cExecutable(_ path: String, libraries: [String] = []) -> Target {
    .executableTarget(name: name(of: path), path: path, linkerSettings: libraries.map { .linkedLibrary($0) })
}

func systemLibrary(_ name: String, pkgConfig: String, apt: String) -> Target {
    .systemLibrary(name: name, path: "Sources/System/\(name)", pkgConfig: pkgConfig, providers: [.apt([apt])])
}

func tests(_ name: String, _ imports: [String] = [], exclude: [String] = []) -> Target {
    .testTarget(name: name, dependencies: dependencies(imports), exclude: exclude, swiftSettings: strict)
}

let package = Package(
    name: "selfheal",
    products: [
        .executable(name: "selfheal", targets: ["selfheal"])
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
        .package(url: "https://github.com/groue/GRDB.swift", exact: "7.10.0"),
        // Default traits are turned off where they would link all of Foundation.
        .package(url: "https://github.com/hummingbird-project/hummingbird", exact: "2.28.1", traits: []),
        .package(url: "https://github.com/hummingbird-project/swift-mustache", exact: "2.1.1"),
        .package(url: "https://github.com/apple/swift-nio", exact: "2.101.2"),
        .package(url: "https://github.com/apple/swift-nio-extras", exact: "1.35.2"),
        .package(url: "https://github.com/apple/swift-nio-ssl", exact: "2.37.6"),
        .package(url: "https://github.com/vapor/jwt-kit", exact: "5.7.1"),
        .package(url: "https://github.com/apple/swift-http-types", exact: "1.8.0", traits: []),
        .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
        .package(url: "https://github.com/apple/swift-crypto", exact: "4.5.2"),
        .package(url: "https://github.com/swiftlang/swift-subprocess", exact: "1.0.2", traits: []),
        .package(url: "https://github.com/apple/swift-system", exact: "1.8.1"),
    ],
    targets: [
        // Base: primitives, diagnostics, YAML, CEL, cron and shell syntax. Pure.
        module("Base/RunVocabulary"),
        module("Base/RunbookSource"),
        module("Base/KeyTables", ["RunVocabulary"]),
        wrapper("Base/RunbookYAML", ["CLibYAML", "KeyTables", "RunbookSource"]),
        module("Base/CELExpressions", ["RunVocabulary"]),
        module("Base/CronCalendar", ["RunVocabulary"]),
        module("Base/ShellSyntax"),

        // Language: the runbook compiler, the configuration and the language server. Pure.
        module(
            "Language/RunbookLanguage",
            ["CELExpressions", "CronCalendar", "KeyTables", "RunPlan", "RunVocabulary", "RunbookSource", "RunbookYAML"]
        ),
        module(
            "Language/RunbookCompiler",
            [
                "CELExpressions", "RunPlan", "RunVocabulary", "RunbookLanguage", "RunbookSource", "RunbookYAML",
                "ShellSyntax",
            ]
        ),
        module(
            "Language/SelfhealConfiguration",
            [
                "CELExpressions", "CronCalendar", "Escalations", "KeyTables", "RunPlan", "RunVocabulary",
                "RunbookCompiler", "RunbookLanguage", "RunbookSource", "RunbookYAML", "WatchSettings",
            ]
        ),
        module(
            "Language/RunbookEditor",
            ["CELExpressions", "KeyTables", "RunbookCompiler", "RunbookLanguage", "RunbookSource", "RunbookYAML"]
        ),
        module(
            "Language/InventoryImport",
            ["KafkaSurvey", "RunPlan", "RunVocabulary", "RunbookSource", "RunbookYAML", "SelfhealConfiguration"]
        ),
        module("Language/LanguageServer", ["RunVocabulary", "RunbookEditor", "RunbookLanguage", "RunbookSource"]),

        // Core: the plan and the state machines that make every decision. Pure.
        module("Core/Failover", ["RunVocabulary"]),
        module("Core/KafkaSurvey", ["RunPlan", "RunVocabulary"]),
        module("Core/KafkaAssessment", ["RunPlan", "RunVocabulary"]),
        module("Core/Outbox", ["RunVocabulary"]),
        module("Core/RunPlan", ["CELExpressions", "RunVocabulary", "ShellSyntax"]),
        module("Core/Escalations", ["RunPlan", "RunVocabulary"]),
        module("Core/RunActions", ["CELExpressions", "RunPlan", "RunVocabulary"]),
        module("Core/WatchSettings", ["CronCalendar", "KeyTables", "RunPlan", "RunVocabulary"]),
        module("Core/RunCore", ["CELExpressions", "RunActions", "RunPlan", "RunVocabulary", "ShellSyntax"]),
        module(
            "Core/ProblemTracking",
            ["Escalations", "Outbox", "RunActions", "RunCore", "RunPlan", "RunVocabulary", "WatchSettings"]
        ),
        module(
            "Core/Monitoring",
            [
                "CELExpressions", "CronCalendar", "Escalations", "KafkaAssessment", "Outbox", "ProblemTracking",
                "RunActions", "RunCore", "RunPlan", "RunVocabulary", "WatchSettings",
            ]
        ),

        // Analysis: runs Core without hosts. Pure.
        module(
            "Analysis/RunSimulator",
            [
                "CELExpressions", "Escalations", "KafkaAssessment", "KeyTables", "Monitoring", "ProblemTracking",
                "RunActions", "RunCore", "RunPlan", "RunVocabulary", "RunbookCompiler", "RunbookSource", "RunbookYAML",
                "WatchSettings",
            ]
        ),
        module(
            "Analysis/RunVerifier",
            [
                "CELExpressions", "KafkaAssessment", "RunActions", "RunCore", "RunPlan", "RunSimulator",
                "RunVocabulary", "RunbookCompiler",
            ]
        ),
        module(
            "Analysis/RunbookTesting",
            [
                "CELExpressions", "Escalations", "KeyTables", "RunActions", "RunPlan", "RunSimulator", "RunVerifier",
                "RunVocabulary", "RunbookSource", "RunbookYAML",
            ]
        ),
        module(
            "Analysis/RunReports",
            ["CELExpressions", "RunActions", "RunCore", "RunPlan", "RunVocabulary", "RunbookSource"]
        ),
        module(
            "Analysis/RootCauses",
            [
                "CELExpressions", "KeyTables", "RunPlan", "RunReports", "RunVocabulary", "RunbookLanguage",
                "RunbookSource", "RunbookYAML",
            ]
        ),
        module(
            "Analysis/IncidentReports",
            [
                "RootCauses", "RunActions", "RunCore", "RunPlan", "RunReports", "RunSimulator", "RunVocabulary",
                "RunbookLanguage", "RunbookSource", "RunbookTesting", "RunbookYAML",
            ]
        ),
        module("Analysis/RunReplay", ["RunActions", "RunCore", "RunPlan", "RunVocabulary"]),

        // Runtime: journals events and starts effects.
        module("Runtime/ControlAPI", ["RunPlan", "RunVocabulary"]),
        module(
            "Runtime/ProjectFiles",
            [
                "CELExpressions", "CLinux", "CPages", "Crypto", "Doctor", "Escalations", "ExternalSources",
                "InventoryImport", "Monitoring", "NodeDiscovery", "RunCore", "RunPlan", "RunSimulator", "RunVocabulary",
                "RunbookCompiler", "RunbookEditor", "RunbookLanguage", "RunbookSource", "RunbookTesting", "RunbookYAML",
                "SecretSources", "SelfhealConfiguration", "SelfhealEngine", "WatchSettings",
            ]
        ),
        module(
            "Runtime/Backups",
            [
                "CLinux", "CronCalendar", "Crypto", "CurlTransfer", "RunPlan", "RunReports", "RunStorage",
                "RunVocabulary", "SQLiteStorage", "SecretSources", "SelfhealConfiguration", "SelfhealEngine",
                "SystemIO",
            ]
        ),
        module(
            "Runtime/ExternalSources",
            [
                "CurlTransfer", "RunPlan", "RunVocabulary", "SSHClient", "SecretSources", "SelfhealConfiguration",
                "SystemIO",
            ]
        ),
        module(
            "Runtime/NodeDiagnosis",
            [
                "CurlTransfer", "Doctor", "HostCommands", "KafkaAssessment", "LiveProbes", "MonitorProbes",
                "Monitoring", "Probes", "RootCauses", "RunActions", "RunCore", "RunPlan", "RunVocabulary", "SSHClient",
                "SelfhealConfiguration", "SystemIO", "WatchSettings",
            ]
        ),
        module(
            "Runtime/NodeDiscovery",
            [
                "CurlTransfer", "KubernetesAPI", "RunPlan", "RunVocabulary", "RunbookSource", "RunbookYAML",
                "SecretSources", "SelfhealConfiguration", "SystemIO",
            ]
        ),
        module(
            "Runtime/HealerOperator",
            ["KubernetesAPI", "RunVocabulary", "RunbookSource", "RunbookYAML", "SelfhealConfiguration", "SystemIO"]
        ),
        module("Runtime/AuditLog", ["Crypto", "RunStorage", "RunVocabulary", "SystemIO"]),
        module(
            "Runtime/SlackApprovals",
            ["ControlAPI", "CurlTransfer", "Notifications", "RunPlan", "RunVocabulary", "SystemIO", "WebSocketClient"]
        ),
        module(
            "Runtime/Leadership",
            [
                "ControlAPI", "CurlTransfer", "HTTPRequests", "HostCommands", "PostgresStorage", "RunPlan",
                "RunStorage", "RunVocabulary", "SecretSources", "SelfhealConfiguration",
            ]
        ),
        module(
            "Runtime/Peers",
            [
                "CLinux", "ControlAPI", "ControlSocket", "Crypto", "CurlTransfer", "HTTPService", "LiveProbes",
                "MonitorProbes", "Monitoring", "Probes", "RunActions", "RunCore", "RunPlan", "RunPorts",
                "RunVocabulary", "SSHClient", "SelfhealConfiguration", "SocketAPI", "WatchSettings",
            ]
        ),
        module(
            "Runtime/RunTracing",
            [
                "CurlTransfer", "RunActions", "RunCore", "RunExecutor", "RunPlan", "RunPorts", "RunVocabulary",
                "SystemIO",
            ]
        ),
        module("Runtime/RunStorage", ["Outbox", "RunVocabulary"]),
        module(
            "Runtime/MonitorProbes",
            ["LiveProbes", "RunActions", "RunCore", "RunPlan", "RunPorts", "RunVocabulary"]
        ),
        module("Runtime/RunPorts", ["RunActions", "RunPlan", "RunVocabulary"]),
        module(
            "Runtime/RunExecutor",
            ["RunActions", "RunCore", "RunPlan", "RunPorts", "RunVocabulary", "SecretMasking"]
        ),
        module("Runtime/PostgresStorage", ["Outbox", "PostgresClient", "RunStorage", "RunVocabulary"]),
        module("Runtime/SQLiteStorage", ["GRDB", "GRDBSQLite", "Outbox", "RunStorage", "RunVocabulary", "SystemIO"]),
        module(
            "Runtime/SelfhealEngine",
            [
                "AuditLog", "CLinux", "ControlAPI", "CronCalendar", "Crypto", "CurlTransfer", "Escalations", "Failover",
                "HTTPRequests", "HostCommands", "KafkaAssessment", "KubernetesAPI", "Leadership", "LiveProbes",
                "MonitorProbes", "Monitoring", "Notifications", "Outbox", "PostgresStorage", "Probes",
                "ProblemTracking", "RootCauses", "RunActions", "RunCore", "RunExecutor", "RunPlan", "RunPorts",
                "RunReports", "RunStorage", "RunTracing", "RunVocabulary", "RunbookCompiler", "RunbookSource",
                "SQLiteStorage", "SSHClient", "SecretMasking", "SecretSources", "SelfhealConfiguration", "ShellSyntax",
                "SystemIO", "WatchSettings",
            ]
        ),
        module(
            "Runtime/ControlService",
            [
                "AuditLog", "Backups", "CELExpressions", "ControlAPI", "ControlSocket", "CronCalendar", "CurlTransfer",
                "Escalations", "IncidentReports", "LocalPrograms", "Monitoring", "NodeDiagnosis", "OIDCClient",
                "Outbox", "ProblemTracking", "RootCauses", "RunActions", "RunCore", "RunExecutor", "RunPlan",
                "RunPorts", "RunReports", "RunSimulator", "RunStorage", "RunVerifier", "RunVocabulary",
                "RunbookCompiler", "RunbookLanguage", "RunbookSource", "RunbookTesting", "RunbookYAML", "SQLiteStorage",
                "SecretMasking", "SelfhealConfiguration", "SelfhealEngine", "SocketAPI", "SystemIO", "WatchSettings",
            ]
        ),
        module(
            "Runtime/RunbookReadiness",
            [
                "CELExpressions", "Doctor", "ProjectFiles", "RunActions", "RunCore", "RunPlan", "RunPorts",
                "RunVocabulary", "SelfhealConfiguration", "SelfhealEngine",
            ]
        ),
        module(
            "Runtime/SelfhealDaemon",
            [
                "Backups", "CLinux", "Console", "ControlAPI", "ControlService", "ControlSocket", "CurlTransfer",
                "Doctor", "ExternalSources", "Failover", "HTTPService", "Leadership", "LiveProbes", "Logging",
                "Monitoring", "NodeDiscovery", "Notifications", "Outbox", "Peers", "PostgresClient", "PostgresStorage",
                "ProblemTracking", "ProjectFiles", "RootCauses", "RunActions", "RunCore", "RunExecutor", "RunPlan",
                "RunPorts", "RunReports", "RunStorage", "RunTracing", "RunVocabulary", "RunbookLanguage",
                "RunbookReadiness", "RunbookSource", "SQLiteStorage", "SelfhealConfiguration", "SelfhealEngine",
                "SlackApprovals", "SocketAPI", "SystemIO", "WatchSettings", "WebAPI",
            ]
        ),

        // Adapters: everything that touches hosts and outside services.
        wrapper("Adapters/SystemIO", ["CLinux", "RunVocabulary"]),
        module(
            "Adapters/KubernetesAPI",
            [
                "CurlTransfer", "LocalPrograms", "RunPlan", "RunVocabulary", "RunbookSource", "RunbookYAML",
                "SecretSources", "SystemIO",
            ]
        ),
        module("Adapters/LocalPrograms", ["CLinux", "RunVocabulary", "Subprocess", "SystemPackage"]),
        module("Adapters/SecretMasking", ["RunActions", "RunPlan", "RunVocabulary"]),
        module("Adapters/SecretSources", ["RunPlan", "RunVocabulary"]),
        wrapper("Adapters/SSHClient", ["CLibssh", "CLinux", "Crypto", "CryptoExtras", "RunVocabulary", "SystemIO"]),
        wrapper("Adapters/CurlTransfer", ["CLibcurl", "RunVocabulary", "SystemIO"]),
        module(
            "Adapters/HTTPRequests",
            [
                "CurlTransfer", "KubernetesAPI", "RunActions", "RunPlan", "RunPorts", "RunVocabulary", "SecretMasking",
                "SecretSources",
            ]
        ),
        module(
            "Adapters/Notifications",
            ["Crypto", "CurlTransfer", "LocalPrograms", "Outbox", "RunPlan", "RunVocabulary"]
        ),
        module("Adapters/OIDCClient", ["CurlTransfer", "JWTKit", "RunVocabulary"]),
        module(
            "Adapters/WebSocketClient",
            ["Crypto", "NIOCore", "NIOPosix", "NIOSSL", "NIOWebSocket", "RunVocabulary"]
        ),
        module("Adapters/Commands/CommandReceipts"),
        module(
            "Adapters/Commands/HostCommands",
            [
                "CSupervisor", "CommandReceipts", "Doctor", "RunActions", "RunPlan", "RunPorts", "RunVocabulary",
                "SSHClient", "SecretSources", "Subprocess", "SystemIO", "SystemPackage",
            ]
        ),
        wrapper("Adapters/Probes/Probes", ["CLinux", "RunVocabulary", "SystemIO"]),
        module("Adapters/Probes/JMXWire"),
        module("Adapters/Probes/ProbeZooKeeper", ["Probes", "RunVocabulary"]),
        module(
            "Adapters/Probes/ProbeKafka",
            ["Crypto", "CryptoExtras", "Failover", "KafkaAssessment", "Probes", "RunVocabulary"]
        ),
        module(
            "Adapters/Probes/LiveProbes",
            [
                "CELExpressions", "CommandReceipts", "CurlTransfer", "Failover", "HTTPRequests", "HostCommands",
                "JMXWire", "KafkaAssessment", "KafkaSurvey", "KubernetesAPI", "LocalPrograms", "PostgresClient",
                "ProbeKafka", "ProbeZooKeeper", "Probes", "RunActions", "RunPlan", "RunVocabulary", "SSHClient",
                "SecretMasking", "SecretSources", "SystemIO",
            ]
        ),
        wrapper("Adapters/PostgresClient", ["CLibpq", "RunVocabulary"]),
        module("Adapters/Doctor", ["RunVocabulary"]),
        module(
            "Adapters/DoctorChecks",
            [
                "CurlTransfer", "Doctor", "KubernetesAPI", "LiveProbes", "ProbeZooKeeper", "Probes", "RunActions",
                "RunPlan", "RunVocabulary", "SecretSources", "Subprocess", "SystemPackage",
            ]
        ),

        // Server: the control socket and HTTP.
        module("Server/SocketAPI", ["ControlAPI", "ControlSocket", "RunVocabulary"]),
        module("Server/WebAPI", ["ControlAPI", "HTTPService", "RunVocabulary"]),
        module("Server/Console", ["CPages", "ControlAPI", "HTTPService", "Mustache", "RunVocabulary", "WebAPI"]),
        wrapper("Server/ControlSocket", ["SystemIO"]),
        module(
            "Server/HTTPService",
            [
                "HTTPTypes", "Hummingbird", "HummingbirdCore", "Logging", "NIOCore", "NIOHTTP1", "NIOHTTPTypes",
                "NIOHTTPTypesHTTP1", "NIOPosix", "NIOSSL",
            ]
        ),

        // CLI: parses arguments and prints results.
        executable(
            "CLI/selfheal",
            [
                "ArgumentParser", "AuditLog", "Backups", "CELExpressions", "CLinux", "COlderSystems", "CPages",
                "ControlAPI", "ControlService", "CronCalendar", "CurlTransfer", "Doctor", "DoctorChecks", "Escalations",
                "ExternalSources", "Failover", "HTTPRequests", "HealerOperator", "HostCommands", "IncidentReports",
                "InventoryImport", "KafkaSurvey", "KeyTables", "KubernetesAPI", "LabBrokers", "LabCluster",
                "LanguageServer", "Leadership", "LiveProbes", "Logging", "MonitorProbes", "Monitoring", "NodeDiagnosis",
                "NodeDiscovery", "Notifications", "Outbox", "PostgresClient", "Probes", "ProjectFiles", "RootCauses",
                "RunActions", "RunCore", "RunExecutor", "RunPlan", "RunPorts", "RunReplay", "RunReports",
                "RunSimulator", "RunStorage", "RunTracing", "RunVerifier", "RunVocabulary", "RunbookCompiler",
                "RunbookEditor", "RunbookLanguage", "RunbookReadiness", "RunbookSource", "RunbookTesting",
                "RunbookYAML", "SQLiteStorage", "SSHClient", "SecretSources", "SelfhealConfiguration", "SelfhealDaemon",
                "SelfhealEngine", "SocketAPI", "Subprocess", "SystemIO", "SystemPackage", "WatchSettings", "WebAPI",
            ]
        ),
        module("CLI/LabCluster", ["CLinux", "LabBrokers", "ProbeZooKeeper", "Probes", "RunVocabulary", "SystemIO"]),
        module("CLI/LabBrokers"),

        // System: C code and system libraries.
        systemLibrary("CLibYAML", pkgConfig: "yaml-0.1", apt: "libyaml-dev"),
        systemLibrary("CLibcurl", pkgConfig: "libcurl", apt: "libcurl4-openssl-dev"),
        systemLibrary("CLibpq", pkgConfig: "libpq", apt: "libpq-dev"),
        systemLibrary("CLibssh", pkgConfig: "libssh", apt: "libssh-dev"),
        .systemLibrary(name: "CLinux", path: "Sources/System/CLinux"),
        cTarget("System/CSupervisor"),
        cTarget("System/CPages"),
        cTarget("System/COlderSystems"),

        // Benchmarks, and the C programs that they are compared with.
        executable(
            "Benchmarks/EngineBenchmark",
            [
                "HostCommands", "LiveProbes", "Outbox", "RunActions", "RunCore", "RunExecutor", "RunPlan", "RunPorts",
                "RunStorage", "RunVocabulary", "RunbookCompiler", "RunbookSource", "SQLiteStorage", "SSHClient",
                "SelfhealConfiguration", "SelfhealEngine", "SystemIO",
            ]
        ),
        executable("Benchmarks/CheckerBenchmark", ["RunPlan", "RunVerifier", "RunVocabulary", "RunbookCompiler"]),
        executable(
            "Benchmarks/WatchBenchmark",
            [
                "ControlService", "Logging", "Monitoring", "ProbeZooKeeper", "Probes", "RunActions", "RunCore",
                "RunExecutor", "RunPlan", "RunPorts", "RunVocabulary", "RunbookSource", "RunbookYAML",
                "SelfhealConfiguration", "SelfhealDaemon", "SelfhealEngine", "SystemIO", "WatchSettings",
            ]
        ),
        executable("Benchmarks/DaemonCampaign", ["DaemonSimulation"]),
        cExecutable("Benchmarks/ProbeFloor"),
        cExecutable("Benchmarks/FleetFloor", libraries: ["ssh"]),

        // Fuzzing.
        module(
            "Fuzzing/HostileCorpus",
            ["CELExpressions", "RunPlan", "RunbookCompiler", "RunbookLanguage", "RunbookSource", "RunbookYAML"]
        ),
        executable("Fuzzing/RunbookFuzzer", ["HostileCorpus"]),
        module("Fuzzing/JMXFuzzer", ["JMXWire"]),

        // Tests. Those that depend on `selfheal` run the program.
        module("Tests/Support/TestSupport", ["RunbookSource"]),
        module(
            "Tests/Support/ServerFixtures",
            ["Crypto", "CurlTransfer", "LabBrokers", "RunVocabulary", "SSHClient", "TestSupport"]
        ),
        module(
            "Tests/Support/RunTestSupport",
            [
                "RunActions", "RunCore", "RunExecutor", "RunPlan", "RunPorts", "RunVocabulary", "RunbookCompiler",
                "RunbookLanguage", "RunbookSource",
            ]
        ),
        module(
            "Tests/Support/DaemonSimulation",
            [
                "CELExpressions", "CronCalendar", "Escalations", "Monitoring", "Outbox", "ProblemTracking",
                "RunActions", "RunCore", "RunPlan", "RunTestSupport", "RunVocabulary", "WatchSettings",
            ]
        ),
        tests("DaemonSimulationTests", ["DaemonSimulation", "RunVocabulary"]),
        tests(
            "AdapterTests",
            [
                "CELExpressions", "CommandReceipts", "CurlTransfer", "Doctor", "DoctorChecks", "HTTPRequests",
                "HostCommands", "KafkaAssessment", "LabBrokers", "LiveProbes", "MonitorProbes", "ProbeKafka",
                "ProbeZooKeeper", "Probes", "RunActions", "RunCore", "RunExecutor", "RunPlan", "RunPorts", "RunStorage",
                "RunVocabulary", "SQLiteStorage", "SSHClient", "SelfhealEngine", "ServerFixtures", "SystemIO",
                "TestSupport",
            ]
        ),
        tests(
            "AuditLogTests",
            [
                "AuditLog", "RunStorage", "RunVocabulary", "SQLiteStorage", "SelfhealConfiguration", "SelfhealEngine",
                "ServerFixtures", "TestSupport", "selfheal",
            ]
        ),
        tests("CELExpressionsTests", ["CELExpressions"]),
        tests(
            "MonitoringTests",
            [
                "CELExpressions", "CronCalendar", "Escalations", "KafkaAssessment", "Monitoring", "Outbox",
                "ProblemTracking", "RunActions", "RunCore", "RunPlan", "RunTestSupport", "RunVocabulary",
                "WatchSettings",
            ]
        ),
        tests("CommandReceiptsTests", ["CommandReceipts", "TestSupport"]),
        tests(
            "CompatibilityTests",
            [
                "AuditLog", "GRDB", "RunExecutor", "RunReports",
                "Monitoring", "Outbox", "PostgresStorage", "RunActions", "RunCore", "RunPlan", "RunStorage",
                "RunTestSupport", "RunVocabulary",
                "SQLiteStorage", "SelfhealEngine", "ServerFixtures", "TestSupport", "selfheal",
            ],
            exclude: ["Fixtures"]
        ),
        tests("ShellSyntaxTests", ["ShellSyntax"]),
        tests("ControlSocketTests", ["ControlSocket"]),
        tests("CronCalendarTests", ["CronCalendar", "RunVocabulary"]),
        tests("CurlTransferTests", ["CurlTransfer", "RunVocabulary", "ServerFixtures"]),
        tests(
            "ExternalSourcesTests",
            [
                "CurlTransfer", "LabBrokers", "RunPlan", "RunVocabulary", "RunbookSource", "RunbookYAML", "SSHClient",
                "SelfhealConfiguration", "ServerFixtures", "TestSupport", "selfheal",
            ]
        ),
        tests(
            "DiagnosisTests",
            [
                "RootCauses", "RunPlan", "RunVocabulary", "RunbookSource", "RunbookYAML", "ServerFixtures",
                "TestSupport", "selfheal",
            ]
        ),
        tests("DoctorTests", ["Doctor", "RunVocabulary"]),
        tests(
            "EngineSimulationTests",
            [
                "RunActions", "RunCore", "RunExecutor", "RunPlan", "RunPorts", "RunReplay", "RunSimulator",
                "RunTestSupport", "RunVocabulary", "RunbookCompiler", "RunbookSource", "RunbookYAML",
            ]
        ),
        tests(
            "FailoverTests",
            ["Failover", "LabBrokers", "RunVocabulary", "ServerFixtures", "TestSupport", "selfheal"]
        ),
        tests(
            "GeneratedFilesTests",
            [
                "CELExpressions", "KeyTables", "Monitoring", "RunPlan", "RunSimulator", "RunVocabulary",
                "RunbookLanguage", "RunbookTesting", "SelfhealConfiguration", "TestSupport", "WatchSettings",
                "selfheal",
            ]
        ),
        tests(
            "KubernetesTests",
            [
                "CurlTransfer", "KubernetesAPI", "LabBrokers", "NodeDiscovery", "RunPlan", "RunVocabulary",
                "SelfhealConfiguration", "ServerFixtures", "TestSupport", "selfheal",
            ]
        ),
        tests("JMXWireTests", ["JMXFuzzer", "JMXWire", "TestSupport"]),
        tests("PluginTests", ["ServerFixtures", "TestSupport", "selfheal"]),
        tests("HTTPServiceTests", ["HTTPService", "ServerFixtures", "TestSupport"]),
        tests(
            "InventoryImportTests",
            [
                "InventoryImport", "KafkaSurvey", "RunPlan", "RunVocabulary", "RunbookSource", "RunbookYAML",
                "SelfhealConfiguration",
            ]
        ),
        tests(
            "WebTests",
            [
                "Console", "ControlAPI", "CurlTransfer", "JWTKit", "OIDCClient", "RunVocabulary", "ServerFixtures",
                "TestSupport", "selfheal",
            ]
        ),
        tests("IntegrationTests", ["LabBrokers", "RunVocabulary", "ServerFixtures", "TestSupport", "selfheal"]),
        tests(
            "LanguageServerTests",
            [
                "KeyTables", "LanguageServer", "RunSimulator", "RunVocabulary", "RunbookEditor", "RunbookLanguage",
                "RunbookSource", "RunbookTesting", "RunbookYAML", "SelfhealConfiguration",
            ]
        ),
        tests("OutboxTests", ["Outbox", "RunVocabulary"]),
        tests(
            "NotificationsTests",
            [
                "CurlTransfer", "Notifications", "Outbox", "RunPlan", "RunVocabulary", "ServerFixtures",
                "WebSocketClient",
            ]
        ),
        tests("LabBrokersTests", ["LabBrokers", "ProbeKafka", "Probes", "ServerFixtures"]),
        tests("KafkaAssessmentTests", ["KafkaAssessment", "RunPlan", "RunVocabulary"]),
        tests("LabClusterTests", ["LabCluster", "ProbeZooKeeper"]),
        tests(
            "ProbeKafkaTests",
            [
                "Failover", "KafkaAssessment", "LabBrokers", "ProbeKafka", "Probes", "RunVocabulary", "ServerFixtures",
                "TestSupport",
            ]
        ),
        tests("ProbeZooKeeperTests", ["ProbeZooKeeper", "Probes", "RunVocabulary", "ServerFixtures", "TestSupport"]),
        tests("ProbesTests", ["Probes", "RunVocabulary", "ServerFixtures", "SystemIO", "TestSupport"]),
        tests(
            "RunCoreTests",
            [
                "Monitoring", "RunActions", "RunCore", "RunPlan", "RunReports", "RunTestSupport", "RunVocabulary",
                "RunbookCompiler", "RunbookLanguage", "RunbookSource", "TestSupport", "WatchSettings",
            ]
        ),
        tests(
            "RunExecutorTests",
            [
                "RunActions", "RunCore", "RunExecutor", "RunPlan", "RunPorts", "RunTestSupport", "RunVocabulary",
                "SecretMasking", "TestSupport",
            ]
        ),
        tests("PostgresClientTests", ["PostgresClient", "RunVocabulary", "ServerFixtures"]),
        tests(
            "StoreTests",
            [
                "ControlAPI", "Leadership", "Outbox", "PostgresClient", "PostgresStorage", "RunPlan", "RunStorage",
                "RunVocabulary", "SQLiteStorage", "SelfhealConfiguration", "ServerFixtures", "TestSupport", "selfheal",
            ]
        ),
        tests(
            "RunPlanTests",
            ["CELExpressions", "RunPlan", "RunVocabulary", "RunbookCompiler", "RunbookLanguage", "RunbookSource"]
        ),
        tests(
            "RunReplayTests",
            ["RunActions", "RunCore", "RunExecutor", "RunPlan", "RunReplay", "RunTestSupport", "RunVocabulary"]
        ),
        tests(
            "RunSimulatorTests",
            [
                "CELExpressions", "RunActions", "RunCore", "RunPlan", "RunSimulator", "RunVocabulary",
                "RunbookCompiler", "RunbookSource", "RunbookYAML", "TestSupport",
            ]
        ),
        tests(
            "RunVerifierTests",
            [
                "RunCore", "RunPlan", "RunSimulator", "RunTestSupport", "RunVerifier", "RunVocabulary",
                "RunbookCompiler", "RunbookLanguage", "RunbookSource", "RunbookYAML", "TestSupport",
            ]
        ),
        tests("RunVocabularyTests", ["RunVocabulary"]),
        tests(
            "RunbookCompilerTests",
            [
                "RunPlan", "RunVocabulary", "RunbookCompiler", "RunbookLanguage", "RunbookSource", "RunbookYAML",
                "TestSupport",
            ]
        ),
        tests(
            "RunbookEditorTests",
            [
                "HostileCorpus", "KeyTables", "RunbookCompiler", "RunbookEditor", "RunbookLanguage", "RunbookSource",
                "RunbookYAML", "TestSupport",
            ]
        ),
        tests(
            "RunbookLanguageTests",
            ["RunPlan", "RunVocabulary", "RunbookLanguage", "RunbookSource", "RunbookYAML", "TestSupport"]
        ),
        tests("RunbookSourceTests", ["RunbookSource", "TestSupport"]),
        tests(
            "RunbookTestingTests",
            [
                "Escalations", "RunActions", "RunCore", "RunPlan", "RunSimulator", "RunTestSupport", "RunVocabulary",
                "RunbookCompiler", "RunbookLanguage",
                "RunbookSource", "RunbookTesting", "RunbookYAML", "SelfhealConfiguration", "TestSupport",
            ]
        ),
        tests("RunbookYAMLTests", ["RunbookSource", "RunbookYAML", "TestSupport"]),
        tests("SSHClientTests", ["RunVocabulary", "SSHClient", "ServerFixtures", "TestSupport", "selfheal"]),
        tests(
            "SchemaTests",
            [
                "KeyTables", "RunSimulator", "RunVocabulary", "RunbookCompiler", "RunbookLanguage", "RunbookSource",
                "RunbookTesting", "RunbookYAML", "SelfhealConfiguration", "TestSupport",
            ]
        ),
        tests(
            "SelfhealConfigurationTests",
            [
                "CronCalendar", "Escalations", "Monitoring", "RunPlan", "RunVocabulary", "RunbookSource", "RunbookYAML",
                "SelfhealConfiguration", "TestSupport", "WatchSettings",
            ]
        ),
        tests(
            "SelfhealDaemonTests",
            [
                "CELExpressions", "ControlAPI", "ControlService", "Doctor", "HTTPService", "Logging", "Monitoring",
                "NodeDiscovery", "Notifications", "Outbox", "Peers", "ProblemTracking", "ProjectFiles", "RunActions",
                "RunCore", "RunExecutor", "RunPlan", "RunPorts", "RunStorage", "RunTestSupport", "RunVocabulary",
                "RunbookSource", "RunbookYAML", "SQLiteStorage", "SelfhealConfiguration", "SelfhealDaemon",
                "SelfhealEngine", "ServerFixtures", "SocketAPI", "SystemIO", "TestSupport", "WatchSettings",
            ]
        ),
        tests(
            "SelfhealEngineTests",
            [
                "ControlAPI", "ControlService", "ControlSocket", "LiveProbes", "Monitoring", "Outbox",
                "ProblemTracking", "ProjectFiles", "RunActions", "RunCore", "RunExecutor", "RunPlan", "RunPorts",
                "RunReports", "RunStorage", "RunTestSupport", "RunVocabulary", "RunbookSource", "RunbookYAML",
                "SQLiteStorage", "SelfhealConfiguration", "SelfhealEngine", "ServerFixtures", "SocketAPI", "SystemIO",
                "TestSupport", "WatchSettings",
            ]
        ),
        tests(
            "BackupTests",
            [
                "Backups", "RunVocabulary", "RunbookYAML", "SelfhealConfiguration", "SelfhealEngine", "ServerFixtures",
                "SystemIO", "TestSupport", "selfheal",
            ]
        ),
        tests(
            "ObservabilityTests",
            ["RunTracing", "RunVocabulary", "SelfhealDaemon", "ServerFixtures", "TestSupport", "selfheal"]
        ),
        tests("TestSupportTests", ["TestSupport"]),
        tests(
            "TidyTests",
            ["CELExpressions", "RunbookCompiler", "RunbookLanguage", "RunbookSource", "RunbookYAML", "TestSupport"]
        ),
    ],
    swiftLanguageModes: [.v6]
)

/// The packages that only other packages need, which are pinned so that every clone builds the same code.
let indirectPackages: [(repository: String, version: Version, product: String)] = [
    ("swift-server/async-http-client", "1.37.0", "AsyncHTTPClient"),
    ("apple/swift-algorithms", "1.2.1", "Algorithms"),
    ("apple/swift-asn1", "1.7.4", "SwiftASN1"),
    ("apple/swift-async-algorithms", "1.1.4", "AsyncAlgorithms"),
    ("apple/swift-atomics", "1.3.0", "Atomics"),
    ("apple/swift-certificates", "1.21.1", "X509"),
    ("apple/swift-collections", "1.6.0", "DequeModule"),
    ("apple/swift-configuration", "1.4.0", "Configuration"),
    ("apple/swift-distributed-tracing", "1.7.3", "Tracing"),
    ("apple/swift-http-structured-headers", "1.7.0", "RawStructuredFieldValues"),
    ("apple/swift-metrics", "2.13.0", "Metrics"),
    ("apple/swift-nio-http2", "1.46.0", "NIOHTTP2"),
    ("apple/swift-nio-transport-services", "1.28.0", "NIOTransportServices"),
    ("apple/swift-numerics", "1.1.1", "RealModule"),
    ("apple/swift-service-context", "1.5.1", "ServiceContextModule"),
    ("swift-server/swift-service-lifecycle", "2.13.0", "ServiceLifecycle"),
]

for (repository, version, product) in indirectPackages {
    package.dependencies.append(.package(url: "https://github.com/\(repository)", exact: version))
    // SwiftPM warns about a package that no target names. This condition never holds, so nothing more is built.
    package.targets.first { $0.name == "selfheal" }?.dependencies
        .append(.product(name: product, package: name(of: repository), condition: .when(platforms: [.wasi])))
}

// The long tests spend more time in these modules than the optimizer does. Assertions stay on.
if Context.environment["SELFHEAL_OPTIMIZED"] != nil {
    let names = [
        "KafkaAssessment", "Monitoring", "Outbox", "ProblemTracking", "RunActions", "RunCore", "RunPlan", "RunVerifier",
    ]
    for target in package.targets where names.contains(target.name) || target.path?.hasPrefix("Sources/Base") == true {
        target.swiftSettings?.append(.unsafeFlags(["-O", "-assert-config", "Debug"]))
    }
}

// SwiftPM recompiles a module only if the interface of a direct dependency has changed. But a struct's size also depends
// on the modules of its properties' types, so every indirect dependency is declared as a direct one.
let directImports: [String: [String]] = package.targets.reduce(into: [:]) { imports, target in
    imports[target.name] = target.dependencies.compactMap {
        if case .targetItem(let name, _) = $0 { name } else { nil }
    }
}
for target in package.targets {
    var pending = directImports[target.name, default: []]
    var known = Set(pending)
    // Tests run the program, and do not import it.
    pending.removeAll { $0 == "selfheal" }
    while let module = pending.popLast() {
        for indirect in directImports[module, default: []] where known.insert(indirect).inserted {
            target.dependencies.append(.target(name: indirect))
            pending.append(indirect)
        }
    }
}

// `scripts/test NAME …` compiles only the named test targets, because compiling all of them takes minutes.
if let names = Context.environment["SELFHEAL_TESTS"] {
    package.targets.removeAll { $0.type == .test && !names.split(separator: " ").contains(Substring($0.name)) }
}

// `scripts/build` writes no index, but SwiftPM needs one of each test target, in which it looks for XCTest cases.
if let path = Context.environment["SELFHEAL_TEST_INDEX"] {
    for target in package.targets where target.type == .test {
        target.swiftSettings = strict + [.unsafeFlags(["-index-store-path", path, "-index-ignore-system-modules"])]
    }
}
