// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunCore
import RunPlan
import RunVocabulary

extension Action.Command {
    /// The whole command, as it would be typed in a shell.
    package var text: String {
        guard case .script(let script, _) = self else {
            return self.headline
        }
        return self.environmentText + (script.hasPrefix("#!") ? "script " : "sh -c ") + ShellWords.quote(script)
    }

    /// The command without the body of its script.
    package var headline: String {
        switch self {
        case .arguments(let words): ShellWords.join(words)
        case .script: self.environmentText + "script"
        case .request(let request): request.text
        }
    }

    private var environmentText: String {
        guard case .script(_, let environment) = self else {
            return ""
        }
        return environment.map { $0.assignment + " " }.joined()
    }
}

extension Action {
    /// The summary, with its arguments quoted if it is a command line.
    ///
    /// The summary itself is stored and matched by runbook tests, so it has no quotes.
    var quotedSummary: String {
        guard case .arguments(let words) = self.command, self.summary == ActionRendering.summary(of: words) else {
            return self.summary
        }
        return self.command.headline
    }
}

extension Action.File {
    /// The summary with the mode, and with the user if it is not the login user.
    package func line(with setting: Action.Setting) -> String {
        let details = [
            self.mode.map { "mode \($0)" }, self.owner.map { "owner \($0)" }, self.group.map { "group \($0)" },
            self.validation.map { "validated by: \($0.split(whereSeparator: \.isNewline).joined(separator: "; "))" },
            setting.become.map { "as user \($0.user)" },
        ].compactMap { $0 }
        return self.summary + (details.isEmpty ? "" : "  (\(details.joined(separator: ", ")))")
    }
}

extension Action.Setting {
    /// The user, directory, environment and input of a command, where they are not the defaults.
    package var details: [String] {
        let context: [String?] = [
            self.become.map { "as user \($0.user)" }, self.directory.map { "in \(ShellWords.quote($0))" },
            self.environment.isEmpty ? nil : "with \(self.environment.map(\.assignment).joined(separator: " "))",
            self.input.map { "stdin \(ShellWords.quote($0.value))" }, self.toolSite?.summary,
        ]
        return (self.scriptFile?.details ?? []) + context.compactMap { $0 }
    }
}

extension ToolSite? {
    /// Names the machine that runs a command for these targets.
    func machine(for targets: String?) -> String {
        targets.map { self?.isLocal == true ? "this machine for \($0)" : $0 } ?? "this machine"
    }
}

extension Action.Variable {
    fileprivate var assignment: String {
        "\(self.name)=\(ShellWords.quote(self.value))"
    }
}

extension Action.Request {
    /// The request without the values of its headers, which often hold credentials.
    fileprivate var text: String {
        let headers = self.headers.isEmpty ? "" : "  headers \(self.headers.map(\.name).joined(separator: ", "))"
        let body = self.body.map { "  body \($0.value)" } ?? ""
        return "\(self.method) \(self.url)\(headers)\(body)"
    }
}
