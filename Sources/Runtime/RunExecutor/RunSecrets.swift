// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

/// The secret parameters of one run, held only in memory.
///
/// The machine knows only their names. This type substitutes them into an action right before it is sent, and masks
/// them in the result, so that a script that prints its environment does not leak a secret into the journal.
package struct RunSecrets: Sendable {
    private let values: [String: Secret<String>]
    private let mask: SecretMask
    /// The secrets of the configuration that this run may use.
    package var configured = ConfiguredSecrets()

    /// Creates a set of secrets that also masks `others`, which belong to no parameter.
    package init(_ values: [String: Secret<String>] = [:], masking others: [Secret<String>] = []) {
        self.values = values
        self.mask = SecretMask((Array(values.values) + others).flatMap { Self.spellings(of: $0.reveal()) })
    }

    /// Returns a copy that also masks the configured secrets that one action was sent with.
    func masking(_ others: [Secret<String>]) -> RunSecrets {
        others.isEmpty ? self : RunSecrets(self.values, masking: others)
    }

    /// Returns the secret and its JSON encodings, from which an expression could recover it.
    ///
    /// Servers may escape slashes, non-ASCII characters or HTML characters.
    private static func spellings(of secret: String) -> Set<String> {
        let json = String(JSON.string(secret).text.unicodeScalars.dropFirst().dropLast())
        func escaping(_ isEscaped: (Unicode.Scalar) -> Bool) -> String {
            json.unicodeScalars.map { scalar in
                isEscaped(scalar)
                    ? scalar.utf16.map { "\\u" + ("000" + String($0, radix: 16)).suffix(4) }.joined() : String(scalar)
            }.joined()
        }
        let all = [json, escaping { !$0.isASCII }, escaping("<>&".unicodeScalars.contains)]
        return Set([secret] + all + all.map { $0.replacing("/", with: "\\/") })
    }

    /// Returns the action with its secrets substituted, or the name of a missing secret.
    func reveal(_ act: Action) -> Result<Action, Missing> {
        var act = act
        act.holdsSecrets = act.holdsSecrets || act.variables.contains { !$0.pieces.isEmpty }
        do throws(Missing) {
            act.setting.environment = try self.reveal(act.setting.environment)
            act.setting.input = try self.reveal([act.setting.input].compactMap { $0 }).first
            switch act.command {
            case .arguments: break
            case .script(let text, let environment):
                act.command = .script(text: text, environment: try self.reveal(environment))
            case .request(var request):
                request.headers = try self.reveal(request.headers)
                request.body = try self.reveal([request.body].compactMap { $0 }).first
                act.command = .request(request)
            }
            return .success(act)
        } catch {
            return .failure(error)
        }
    }

    struct Missing: Error {
        let name: String
    }

    private func reveal(_ variables: [Action.Variable]) throws(Missing) -> [Action.Variable] {
        var revealed: [Action.Variable] = []
        for variable in variables {
            guard !variable.pieces.isEmpty else {
                revealed.append(variable)
                continue
            }
            var value = ""
            for piece in variable.pieces {
                switch piece {
                case .literal(let text): value += text
                case .secret(let name):
                    guard let secret = self.values[name] else {
                        throw Missing(name: name)
                    }
                    value += secret.reveal()
                }
            }
            revealed.append(Action.Variable(name: variable.name, value: value))
        }
        return revealed
    }

    /// Returns a mask for one command's streamed output.
    func streamMask() -> StreamMask {
        StreamMask(self.mask)
    }

    package func mask(_ report: CommandReport) -> CommandReport {
        guard !self.mask.isEmpty else {
            return report
        }
        var report = report
        let (isCut, isInterrupted) = (report.isOutputCut, report.isInterrupted)
        report.standardOutput = self.mask.maskCut(report.standardOutput, isCut: isCut, isInterrupted: isInterrupted)
        report.standardError = self.mask.maskCut(report.standardError, isCut: isCut, isInterrupted: isInterrupted)
        report.headers = report.headers?.map { self.mask.mask($0) }
        switch report.ending {
        case .notSent(let reason): report.ending = .notSent(reason: self.mask.mask(reason))
        case .inDoubt(let reason, let mayStillRun):
            report.ending = .inDoubt(reason: self.mask.mask(reason), mayStillRun: mayStillRun)
        case .exited, .signalled, .timedOut, .stopped: break
        }
        return report
    }
}

extension RunSecrets {
    /// A text longer than this may have been truncated in the middle of a secret.
    private static let maxUntruncatedLength = 1_024

    /// Masks the secrets in probe reports, because a server may echo what it was sent.
    func mask(_ reports: [ProbeReport]) -> [ProbeReport] {
        guard !self.mask.isEmpty else {
            return reports
        }
        return reports.map { report in
            ProbeReport(target: report.target, facts: report.facts.mapValues { self.mask($0) })
        }
    }

    package func mask(_ fact: Fact) -> Fact {
        switch fact {
        case .string(let text): .string(self.mask(text))
        case .strings(let texts): .strings(texts.map { self.mask($0) })
        case .samples(let samples):
            .samples(
                samples.map { Fact.Sample(labels: $0.labels.mapValues { self.mask($0) }, value: $0.value) }
            )
        case .unknown(let reason): .unknown(self.mask(reason))
        case .bool, .int, .span, .double, .moment: fact
        }
    }

    private func mask(_ text: String) -> String {
        let bytes = Array(text.utf8)
        guard bytes.count > Self.maxUntruncatedLength else {
            return self.mask.mask(text)
        }
        let (masked, rest) = self.mask.mask(bytes)
        return String(decoding: masked + SecretMask.withoutBeginning(rest), as: UTF8.self)
    }
}

extension CommandReport {
    /// Whether the command has no exit status, as after a timeout or a lost connection, so its output may end mid-secret.
    var isInterrupted: Bool {
        if case .exited = self.ending { false } else { true }
    }
}

extension Action {
    /// All values of the action that can contain a secret.
    fileprivate var variables: [Variable] {
        let setting = self.setting.environment + [self.setting.input].compactMap { $0 }
        switch self.command {
        case .arguments: return setting
        case .script(_, let environment): return setting + environment
        case .request(let request): return setting + request.headers + [request.body].compactMap { $0 }
        }
    }
}
