// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

extension Gate {
    /// The number of hexadecimal digits in a hint, and the fewest that a vote may quote.
    package static let shortDigestLength = 12

    package var shortDigest: String {
        String(Self.digits(of: self.digest).prefix(Self.shortDigestLength))
    }

    /// The steps that can change something once the gate is approved.
    package var affectedStates: [StateID] {
        self.touches.map(\.state)
    }

    /// Whether `quoted` is this gate's digest, or at least its first ``shortDigestLength`` digits.
    package func hasDigest(_ quoted: String) -> Bool {
        let digits = Self.digits(of: quoted.lowercased())
        return digits.count >= Self.shortDigestLength && Self.digits(of: self.digest).hasPrefix(digits)
    }

    /// The arguments of `selfheal approve` and `selfheal deny` that vote on exactly this question.
    package func voteArguments(in run: RunID) -> String {
        "\(run) \(ShellWords.quote(self.step.text)) --digest \(self.shortDigest)"
    }

    /// The arguments of `selfheal approve`, with a placeholder for each input that has no default.
    package func approveArguments(in run: RunID) -> String {
        let required = self.inputs.filter { $0.defaultText == nil }
        return self.voteArguments(in: run) + required.map { " --input \($0.name)=VALUE" }.joined()
    }

    private static func digits(of digest: String) -> Substring {
        digest.dropFirst(digest.hasPrefix("sha256:") ? "sha256:".count : 0)
    }
}
