// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunActions
import RunPlan
import RunVocabulary

/// The program that a dry run looks for.
extension Action {
    /// `nil` if the program depends on the step's environment, directory or tools, or if the engine performs it.
    var plainProgram: String? {
        guard case .arguments(let words) = self.command, let program = words.first, self.setting.toolSite == nil,
            !program.isEmpty, program != "selfheal",
            program.allSatisfy({ $0.isLetter || $0.isNumber || "/._+-".contains($0) })
        else {
            return nil
        }
        let usesPath = !program.contains("/") && !self.setting.environment.contains { $0.name == "PATH" }
        return program.hasPrefix("/") || usesPath ? program : nil
    }

    /// Whether it runs as the engine's user on this machine, which lacks its program.
    var lacksLocalProgram: Bool {
        guard self.isLocal, self.setting.become == nil, let program = self.plainProgram, let path = getenv("PATH")
        else {
            return false
        }
        let files =
            program.hasPrefix("/") ? [program] : String(cString: path).split(separator: ":").map { "\($0)/\(program)" }
        return !files.contains { access($0, X_OK) == 0 }
    }
}
