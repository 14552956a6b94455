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
        return votes + settlements + (self.pause?.answeringCommands(for: run) ?? [])
    }
}

extension PauseDetail {
    /// A pause that asks something shows its question before `resume`, because that answer may do harm.
    fileprivate func answeringCommands(for run: String) -> [String] {
        guard self.causes.contains(where: ["question", "changed", "unconfirmed", "drain"].contains) else {
            return self.isRoutine == true || self.causes.allSatisfy(["freeze", "limit"].contains)
                ? [] : ["To continue: selfheal resume \(run)"]
        }
        let text = self.reason.replacing("\n", with: " ").printable
        let question = text.firstIndex(of: "?").map { String(text[...$0]) } ?? text + "."
        return ["It asks: \(question) To go on: selfheal resume \(run)"]
            + (self.offersSkip ? ["To leave that out: selfheal resume \(run) --skip"] : [])
            + ["To stop: selfheal cancel \(run)"]
    }
}
