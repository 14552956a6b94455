// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI

extension [QuestionInput] {
    /// Asks for the inputs that are neither given nor fixed by an earlier approval, which the approver has been shown.
    ///
    /// `ask` prints a prompt and reads a line. The result is `nil` if the input ends.
    func values(given: [String: String], ask: (String) async -> String?) async -> [String: String]? {
        var values = given
        for input in self where values[input.name] == nil {
            values[input.name] = input.agreedText
            while values[input.name] == nil {
                let prompt = "\(input.name) (\(input.expectation))\(input.defaultText.map { " [\($0)]" } ?? ""): "
                guard let line = await ask(prompt) else {
                    return nil
                }
                let isChoice = input.values.isEmpty || input.values.contains(line)
                values[input.name] = line.isEmpty ? input.defaultText : isChoice ? line : nil
            }
        }
        return values
    }
}
