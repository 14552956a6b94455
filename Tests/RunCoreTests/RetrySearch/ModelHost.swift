// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// A host with a service, its data and a configuration file, which notes the harm that commands do.
struct ModelHost {
    /// The part that must be the same after a retry and after one clean run.
    struct State: Equatable {
        var isRunning = true
        var isDrained = false
        var file = "old"
        var loadedFile = "old"
        var version = "v1"
        var loadedVersion = "v1"
        var scratch: [String]?
        /// How often each command that is not idempotent has run.
        var counts: [String: Int] = [:]
        var harm: Set<String> = []
    }

    var state = State()
    private var records = 0
    /// The state in which each step's command found the host.
    private var found: [String: State] = [:]
    private var copy: Int?
    private var savedFiles: [String: (before: String, after: String)] = [:]

    /// Lets time pass, in which a running service accepts writes.
    mutating func serve() {
        self.records += self.state.isRunning ? 1 : 0
    }

    mutating func start() {
        self.state.loadedFile = self.state.isRunning ? self.state.loadedFile : self.state.file
        self.state.isRunning = true
    }

    /// Executes a command, and returns its output.
    mutating func execute(_ act: Action) -> String {
        self.serve()
        self.found[act.step.text] = self.state
        if let then = self.found[String(act.step.text.trimmingPrefix("undo/"))],
            ["restore", "uninstall", "restart", "reload", "stop"].contains(where: act.summary.hasPrefix)
        {
            self.note("undid a change outside its drain", if: then.isDrained && !self.state.isDrained)
            let needsStop = !then.isRunning && act.summary != "stop"
            self.note("undid a change outside its stop", if: needsStop && self.state.isRunning)
        }
        let saved = act.fileVariables.first { $0.name == FileOperation.Variable.copy }?.value ?? ""
        switch String(act.summary.prefix { $0 != " " }) {
        case "write":
            let before =
                self.savedFiles[saved].flatMap { $0.after == self.state.file ? $0.before : nil } ?? self.state.file
            self.state.file = act.setting.input?.value ?? ""
            self.savedFiles[saved] = (before, self.state.file)
            return "changed=\(before != self.state.file)\ncopy=\(saved)\n"
        case "restore": self.state.file = self.savedFiles[saved]?.before ?? "lost"
        case "stop": self.state.isRunning = false
        case "drain": self.state.isDrained = true
        case "undrain": self.state.isDrained = false
        case "start": self.start()
        case "restart": (self.state.isRunning, self.state.loadedFile) = (true, self.state.file)
        case "copy":
            self.copy = self.records
            self.note("copied the data of a running service", if: self.state.isRunning)
        case "switch": self.note("switched to a stale copy", if: self.copy != self.records)
        case "wipe", "repair": self.note("wiped or repaired a running node", if: self.state.isRunning)
        case "version": return self.state.version
        case "install": self.state.version = "v2"
        case "uninstall": self.state.version = "v1"
        case "reload": self.state.loadedVersion = self.state.version
        case "mkdir": self.state.scratch = []
        case "rmdir": self.state.scratch = nil
        case "download": self.state.scratch?.append("archive")
        case "unpack": self.note("unpacked a missing archive", if: self.state.scratch?.isEmpty != false)
        case "smoke": break
        default: self.state.counts[act.summary, default: 0] += 1
        }
        return ""
    }

    private mutating func note(_ harm: String, if isDone: Bool) {
        self.state.harm.formUnion(isDone ? [harm] : [])
    }
}

typealias ModelHosts = [NodeName: ModelHost]

extension Transcript {
    /// Runs on model hosts until the end or a question, and returns the number of commands.
    @discardableResult
    mutating func run(
        on hosts: inout ModelHosts,
        limit: Int = .max,
        failing fails: (Int, Action) -> Bool = { _, _ in false }
    ) throws -> Int {
        var count = 0
        while let effect = self.open.first {
            guard case .act(let act) = effect, let target = act.target else {
                try self.observed(
                    hosts.mapValues { ["answered": .bool($0.state.isRunning), "serving": .bool($0.state.isRunning)] }
                )
                continue
            }
            guard count < limit else { break }
            let output = fails(count, act) ? nil : hosts[target]?.execute(act)
            try self.execute(.exited(status: output == nil ? 1 : 0), output: output ?? "")
            count += 1
        }
        return count
    }
}
