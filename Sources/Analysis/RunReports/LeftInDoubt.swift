// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunVocabulary

/// An ended run with actions whose outcome is unknown.
package struct LeftInDoubt: Hashable, Sendable {
    package let run: RunID
    package let runbook: String
    package let doubts: [RunMachine.Doubt]

    /// The maximum number of actions to list.
    private static let shownDoubts = 3

    package init(run: RunID, runbook: String, doubts: [RunMachine.Doubt]) {
        self.run = run
        self.runbook = runbook
        self.doubts = doubts
    }

    /// A description of the doubts, with the commands that resolve them.
    package var text: String {
        let shown = self.doubts.prefix(Self.shownDoubts)
        let places = shown.map { "'\($0.step)'\($0.target.map { " on \($0)" } ?? "")" }.joined(separator: ", ")
        let more = self.doubts.count > shown.count ? " and \(self.doubts.count - shown.count) more" : ""
        let commands = shown.map { self.settling($0) }.joined(separator: "; ")
        return "run \(self.run) of '\(self.runbook)' ended with the result of \(places)\(more) in doubt; check "
            + "whether the command took effect, then record that: \(commands)"
    }

    private func settling(_ doubt: RunMachine.Doubt) -> String {
        let isOneOfSeveral = self.doubts.count { $0.step == doubt.step } > 1
        return doubt.settleCommand(in: self.run, namingTarget: isOneOfSeveral)
    }
}
