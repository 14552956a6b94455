// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Testing

/// Checks the dependencies between the layers that ARCHITECTURE.md lists.
@Suite struct LayerTests {
    /// The layers and single modules that each layer may import, besides its own modules and `System`.
    private static let allowed: [String: Set<String>] = [
        "Base": [],
        "Core": ["Base"],
        "Language": ["Base", "Core"],
        "Analysis": ["Base", "Core", "Language"],
        "Adapters": ["Base", "Core", "RunPorts"],
        "Server": ["Base", "ControlAPI", "SystemIO"],
        "Runtime": ["Base", "Core", "Language", "Analysis", "Adapters", "Server"],
        "CLI": ["Base", "Core", "Language", "Analysis", "Adapters", "Server", "Runtime"],
    ]

    @Test func `every directory of Sources is a layer`() throws {
        #expect(Set(try Repository.names(in: "Sources")) == Set(Self.allowed.keys).union(["System"]))
    }

    @Test(arguments: allowed.keys.sorted())
    func `a layer imports only the layers that it may`(layer: String) throws {
        let layers = try Self.layersOfModules()
        let allowed = try #require(Self.allowed[layer]).union([layer, "System"])
        for file in try Repository.swiftFiles(under: "Sources/\(layer)") {
            for (number, line) in file.lines where line.contains("import ") && !line.contains("//") {
                let module = String(line.split(separator: " ").last ?? "")
                if let other = layers[module], !allowed.contains(other), !allowed.contains(module) {
                    Issue.record("\(file.path):\(number): \(layer) must not import \(module), which is in \(other)")
                }
            }
        }
    }

    /// A lazy `compactMap` evaluates its closure twice for `first`, and traps if the state has changed in between.
    @Test(arguments: ["Adapters", "Server", "Runtime", "CLI"])
    func `layers with changing state search nothing lazily`(layer: String) throws {
        for file in try Repository.swiftFiles(under: "Sources/\(layer)") {
            for (number, line) in file.lines where line.contains(".lazy") && line.contains(".compactMap") {
                Issue.record("\(file.path):\(number): remove 'lazy', or use a loop")
            }
        }
    }

    @Test func `the engine imports no verifier, simulator, sign-in or server, even through other modules`() throws {
        let layers = try Self.layersOfModules()
        let importers = try Self.importers(reachedFrom: ["SelfhealEngine"], among: layers)
        try #require(importers["RunCore"] != nil)
        let forbidden = ["RunVerifier", "RunSimulator", "OIDCClient", "ControlService"]
        for (module, path) in importers where forbidden.contains(module) || layers[module] == "Server" {
            Issue.record("\(path) makes the engine depend on \(module); that belongs in ControlService")
        }
    }

    /// An edit of either module would otherwise recompile these layers.
    @Test func `languages, adapters and servers import neither state machine, even through other modules`() throws {
        let layers = try Self.layersOfModules()
        let modules = layers.filter { ["Language", "Adapters", "Server"].contains($0.value) }.map(\.key)
        let importers = try Self.importers(reachedFrom: modules, among: layers)
        try #require(importers["RunActions"] != nil)
        #expect(importers["RunCore"] == nil, "move the shared type to RunActions")
        #expect(importers["Monitoring"] == nil, "move the shared type to WatchSettings")
    }

    /// Returns each module that these import, directly or not, with a file that imports it.
    private static func importers(
        reachedFrom modules: [String],
        among layers: [String: String]
    ) throws -> [String: String] {
        var importers = Dictionary(uniqueKeysWithValues: zip(modules, modules))
        var waiting = modules
        while let module = waiting.popLast() {
            for file in try Repository.swiftFiles(ofModule: module) {
                for (_, line) in file.lines where line.contains("import ") && !line.contains("//") {
                    let imported = String(line.split(separator: " ").last ?? "")
                    if layers[imported] != nil, importers[imported] == nil {
                        importers[imported] = file.path
                        waiting.append(imported)
                    }
                }
            }
        }
        return importers
    }

    private static func layersOfModules() throws -> [String: String] {
        let paths = try Repository.file("Package.swift").text.matches(of: /"(\w+)\/(?:\w+\/)*(\w+)"/)
        let pairs = paths.map { (String($0.2), String($0.1)) }.filter { self.allowed[$0.1] != nil }
        try #require(pairs.contains { $0 == ("RunCore", "Core") })
        return Dictionary(pairs) { first, _ in first }
    }
}
