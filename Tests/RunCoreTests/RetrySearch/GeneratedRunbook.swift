// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A random runbook for ``ModelHost``, made of a few ordinary procedures.
struct GeneratedRunbook {
    /// The text of each file; the runbook itself is `main`.
    private(set) var files: [String: String] = [:]
    /// Whether it has no stop, wipe, undo or cleanup, and no condition on what it changes itself.
    private(set) var isPlain = true
    private let seed: Int
    private var draws = 0

    /// With `rollsBack`, it begins with a deployment, and has `on_failure: undo`.
    init(seed: Int, rollsBack: Bool = false) {
        self.seed = seed
        let isLoop = self.draw(2) == 0
        var kinds = Array(0..<(seed % 4 == 0 ? 3 : 7))
        var steps: [String] = []
        kinds.removeAll { rollsBack && [2, 6].contains($0) }
        for index in 0..<(rollsBack ? 1 : 2) + self.draw(2) {
            let kind = rollsBack && index == 0 ? 7 : kinds.remove(at: self.draw(kinds.count))
            let procedure = self.procedure(kind).joined(separator: ", ")
            guard self.draw(3) == 0 else {
                steps.append(procedure)
                continue
            }
            self.files["part\(kind).yaml"] =
                "runbook: part\(kind)\nparameters: { hosts: { type: nodes } }\nsteps: [\(procedure.replacing("HOSTS", with: "parameters.hosts"))]"
            steps.append("{ id: part\(kind), call: { runbook: part\(kind).yaml, with: { hosts: 'HOSTS' } } }")
        }
        steps = steps.map { $0.replacing("HOSTS", with: isLoop ? "[node]" : "brokers") }
        if isLoop {
            steps = ["{ id: each, for_each: { as: node, in: brokers }, steps: [\(steps.joined(separator: ", "))] }"]
        }
        steps.append(Self.step("announce").replacing("HOSTS", with: "brokers"))
        let hasUndo = (steps + self.files.values).contains { $0.contains("undo:") || $0.contains("file:") }
        let undoes = rollsBack || seed % 4 != 0 && hasUndo && self.draw(3) > 0
        self.isPlain = self.isPlain && !undoes
        self.files["main"] = runbook("  [\(steps.joined(separator: ", "))]") + (undoes ? "on_failure: undo" : "")
    }

    mutating func draw(_ bound: Int) -> Int {
        self.draws += 1
        return Int(ContentDigest(of: "\(self.seed) \(self.draws)".utf8).bytes[0]) % bound
    }

    /// Returns the files with one of the edits that authors make after a failure.
    mutating func edited() -> [String: String] {
        let edits: [(String) -> String] = [
            { $0.replacing("content: new", with: "content: newer") },
            { $0.replacing("id: migrate,", with: "id: migrate_schema,") },
            { $0.replacing("command: [register]", with: "command: [register, twice]") },
            { text in
                text.replacing(/\{ id: start_(\w+), run: \{ targets: '([^']+)'/) {
                    Self.step("repair_\($0.1)").replacing("HOSTS", with: $0.2) + ", \($0.0)"
                }
            },
        ]
        let versions = edits.map { self.files.mapValues($0) }.filter { $0 != self.files }
        return versions.isEmpty ? self.files : versions[self.draw(versions.count)]
    }

    private static func step(_ id: String, _ effect: String = "changes", _ more: String = "") -> String {
        "{ id: \(id), run: { targets: 'HOSTS', command: [\(id.prefix { $0 != "_" })], effect: \(effect) }\(more) }"
    }

    private static func reversal(_ key: String, _ command: String, _ effect: String = "changes") -> String {
        ", \(key): { run: { command: [\(command)], effect: \(effect) } }"
    }

    private mutating func procedure(_ kind: Int) -> [String] {
        self.isPlain = self.isPlain && kind < 3
        switch kind {
        case 0: return [Self.step("migrate"), Self.step("smoke", "reads")]
        case 1: return [Self.step("register"), Self.step("warm")]
        case 2:
            return [
                "{ id: config, file: { targets: 'HOSTS', path: /etc/app.conf, content: new } }",
                Self.step("restart", "restarts", self.draw(2) == 0 ? ", when: steps.config.outputs.changed" : ""),
            ]
        case 3: return self.stopped([Self.step("copy", "moves_data"), Self.step("switch")], "move")
        case 4:
            let wipe = Self.step("wipe", "wipes", self.draw(2) == 0 ? ", if_failed: continue" : "")
            return self.stopped([wipe.replacing("wipes }", with: "wipes, batch: { max_failures: 0 } }")], "wipe")
        case 5:
            return [
                Self.step("mkdir", "changes", Self.reversal("cleanup", "rmdir")), Self.step("download"),
                Self.step("unpack"),
            ]
        case 7: return self.deployment()
        default:
            let isOld = "\"steps.version.results.exists(r, r.stdout != 'v2')\""
            let undo = self.draw(2) == 0 ? Self.reversal("undo", "uninstall") : ""
            let work =
                switch self.draw(3) {
                case 0:
                    [
                        "{ if: \(isOld), then: [\(Self.step("install", "changes", undo)), \(Self.step("smoke_new", "reads")), \(Self.step("reload"))] }"
                    ]
                case 1:
                    [
                        Self.step("install", "changes", ", when: \(isOld)"), Self.step("report"),
                        Self.step("reload", "changes", ", when: steps.install.succeeded"),
                    ]
                default:
                    [
                        "{ set: { old: \(isOld) } }", Self.step("install", "changes", undo), Self.step("report"),
                        Self.step("reload", "changes", ", when: old"),
                    ]
                }
            return [Self.step("version", "reads")] + work
        }
    }

    /// Returns a deployment with or without a drain, with a reload, a restart or a stop, and with all or some undos.
    private mutating func deployment() -> [String] {
        func undo(_ command: String, _ effect: String) -> String {
            self.seed % 4 < 2 || self.draw(2) == 0 ? Self.reversal("undo", command, effect) : ""
        }
        let file = "{ id: config, file: { targets: 'HOSTS', path: /etc/app.conf, content: new } }"
        let install = Self.step("install", "changes", Self.reversal("undo", "uninstall"))
        let work =
            switch self.seed % 3 {
            case 0: [file, Self.step("restart", "restarts", undo("restart", "restarts"))]
            case 1: [install, Self.step("reload", "changes", undo("reload", "changes"))]
            default:
                [
                    Self.step("stop", "stops", undo("start", "starts")), file,
                    Self.step("start", "starts", undo("stop", "stops")),
                ]
            }
        let (drains, returns) = ("changes, drains: target", "changes, returns: target")
        return self.seed % 2 == 1
            ? work
            : [Self.step("drain", drains, undo("undrain", returns))] + work
                + [Self.step("undrain", returns, undo("drain", drains))]
    }

    private mutating func stopped(_ work: [String], _ name: String) -> [String] {
        let more = ["", Self.reversal("undo", "start", "starts"), ", when: 'HOSTS.exists(n, n.serving)'"][self.draw(3)]
        return [Self.step("stop_\(name)", "stops", more)] + work + [Self.step("start_\(name)", "starts")]
    }
}
