// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunPlan
import RunVocabulary

extension RunDetail {
    /// The commands that answer whatever the run waits for, each after its purpose.
    var answeringCommands: [String] {
        let run = self.summary.run
        let votes = self.gates.flatMap { gate in
            let step = self.gates.count > 1 ? " \(ShellWords.quote(gate.step))" : ""
            return switch gate.kind {
            case "manual_step": ["When it is done: selfheal confirm \(run)\(step)"]
            case "failure": (gate.answers ?? []).map { "To \($0): selfheal answer \(run) \($0)\(step)" }
            default: ["To approve: selfheal approve \(run)\(step)"]
            }
        }
        let settlements = self.doubts.prefix(1).flatMap { doubt in
            let command = "selfheal settle \(run) \(ShellWords.quote(doubt.step))"
            return [
                "If it happened\(doubt.target.map { " on \($0)" } ?? ""): \(command) --happened --reason TEXT",
                "If not: \(command) --not-happened --reason TEXT",
            ]
        }
        let resumption = self.pause.map { pause in
            pause.causes.allSatisfy(["freeze", "limit"].contains) ? [] : ["To continue: selfheal resume \(run)"]
        }
        return votes + settlements + (resumption ?? [])
    }
}
