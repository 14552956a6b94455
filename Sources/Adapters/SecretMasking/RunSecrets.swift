// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary

/// The secrets of one run, held only in memory.
///
/// The machine knows only their names. This type substitutes them into an action right before it is sent. It masks all
/// of them in every result, because one step can print what another one wrote.
package struct RunSecrets: Sendable {
    /// A secret without a value.
    package struct Missing: Error {
        package let message: String
    }

    /// The minimum length of a masked secret that the run's steps cannot send.
    ///
    /// A weak password elsewhere in the configuration, such as `kafka`, must not change the paths that a command lists.
    private static let shortestUnrelated = 8

    private let parameters: [String: Secret<String>]
    private let configured: ConfiguredSecrets
    private let hasGivenSecrets: Bool
    /// Shared by all copies of this value.
    private let made: MadeSecrets
    /// Computes a keyed fingerprint; without it, a retry takes every secret as changed.
    package var fingerprint: (@Sendable (String) -> String)?

    /// Creates the secrets of a run.
    ///
    /// - Parameters:
    ///   - parameters: The secret parameters by name.
    ///   - configured: The values of the references in actions.
    ///   - usable: The further secrets that the steps can send.
    ///   - unrelated: The secrets that a step can only come across.
    package init(
        _ parameters: [String: Secret<String>] = [:],
        configured: ConfiguredSecrets = ConfiguredSecrets(),
        masking usable: [Secret<String>] = [],
        unrelated: [Secret<String>] = []
    ) {
        let own = (Array(parameters.values) + usable).map { $0.reveal() }
        self.parameters = parameters
        self.configured = configured
        self.hasGivenSecrets = !own.isEmpty
        self.made = MadeSecrets(
            masking: own + unrelated.map { $0.reveal() }.filter { $0.utf8.count >= Self.shortestUnrelated }
        )
    }

    /// Whether the steps can send any secret, in which case no receipt keeps output.
    private var canSendSecrets: Bool {
        self.hasGivenSecrets || !self.made.isEmpty
    }

    private var mask: SecretMask {
        self.made.mask
    }

    // MARK: Secret outputs

    /// Adds the secret outputs of one attempt by name, which are sent and masked from now on.
    package func add(_ outputs: [String: Secret<String>], of effect: EffectID) {
        self.made.add(.success(outputs), of: effect)
    }

    /// Records why the secret outputs of one attempt cannot be read.
    package func lose(_ effect: EffectID, because cause: String) {
        self.made.add(.failure(Missing(message: cause)), of: effect)
    }

    /// Whether a secret output is lost; any output may then have it, and none is shown.
    package var hasLoss: Bool {
        self.made.hasLoss
    }

    // MARK: Substituting

    /// Returns the action with its secrets substituted.
    package func reveal(_ act: Action) throws(Missing) -> Action {
        var act = act
        // A new secret stays in its receipt until it is stored, so that a crash does not lose it.
        act.holdsSecrets = !act.makesSecret && (act.holdsSecrets || self.canSendSecrets)
        act.setting.environment = try act.setting.environment.map(self.reveal(variable:))
        act.setting.input = try act.setting.input.map(self.reveal(variable:))
        act.setting.environment += act.fileVariables
        act.setting.directory = try act.setting.directory.map(self.reveal(text:))
        act.setting.scriptFile = try act.setting.scriptFile.map { (file) throws(Missing) in
            file.with(arguments: try file.arguments.map(self.reveal(text:)))
        }
        switch act.commandWithTools {
        case .arguments(let words): act.command = .arguments(try words.map(self.reveal(text:)))
        case .script(let text, let environment):
            act.command = .script(text: text, environment: try environment.map(self.reveal(variable:)))
        case .request(var request):
            request.url = try self.reveal(text: request.url)
            request.headers = try request.headers.map(self.reveal(variable:))
            let text = BodyText(headers: request.headers.map { ($0.name, $0.value) })
            request.body = try request.body.map { (body) throws(Missing) in try self.reveal(body, in: text) }
            act.command = .request(request)
        }
        return act
    }

    private func reveal(text: String) throws(Missing) -> String {
        var used: [Secret<String>] = []
        do throws(ConfiguredSecrets.Missing) {
            return try self.configured.reveal(text, used: &used)
        } catch {
            throw Missing(message: error.message)
        }
    }

    private func reveal(variable: Action.Variable) throws(Missing) -> Action.Variable {
        try self.reveal(variable, in: nil)
    }

    private func reveal(_ variable: Action.Variable, in body: BodyText?) throws(Missing) -> Action.Variable {
        var (value, body) = ("", body)
        for piece in variable.pieces.isEmpty ? [.literal(variable.value)] : variable.pieces {
            switch piece {
            case .literal(let text):
                for part in ReferenceText.parts(of: text) {
                    let revealed = try self.reveal(text: part.text)
                    if part.isReference {
                        value += body?.inserting(revealed) ?? revealed
                    } else {
                        body?.pass(revealed)
                        value += revealed
                    }
                }
            case .secret(let name):
                let secret = try self.secret(name)
                value += body?.inserting(secret.reveal()) ?? secret.reveal()
            }
        }
        return Action.Variable(name: variable.name, value: value)
    }

    private func secret(_ name: String) throws(Missing) -> Secret<String> {
        if let output = SecretOutputName(name) {
            return try self.made.value(of: output)
        }
        guard let secret = self.parameters[name] else {
            throw Missing(message: "the secret '\(name)' is not available to this engine")
        }
        return secret
    }

    // MARK: Fingerprints

    /// Returns the fingerprint of one of an action's `secretNames`, or `nil` if the secret has no value.
    package func fingerprint(ofSecret name: String) -> String? {
        let value =
            name.hasPrefix(Action.parameterPrefix)
            ? self.parameters[String(name.dropFirst(Action.parameterPrefix.count))]?.reveal()
            : try? self.reveal(text: name)
        return value.flatMap { self.fingerprint?("\(name)=\($0)") }
    }

    /// Returns the fingerprints of the secrets that a change sends, or `nil` if there are none.
    package func fingerprints(of act: Action) -> [String: String]? {
        guard self.canSendSecrets, act.effectClass.isMutating else {
            return nil
        }
        var all: [String: String] = [:]
        for name in act.secretNames {
            all[name] = self.fingerprint(ofSecret: name)
        }
        if act.setting.file?.hasSecret == true, let content = try? act.setting.input.map(self.reveal(variable:)) {
            all[Action.contentFingerprint] = self.fingerprint?(ContentDigest(of: content.value.utf8).hexadecimal)
        }
        return all.isEmpty ? nil : all
    }

    // MARK: Masking

    /// Returns a mask for one command's streamed output.
    package func streamMask() -> StreamMask {
        StreamMask { [made = self.made] in made.mask }
    }

    /// Masks the report of a command.
    package func mask(_ report: CommandReport) -> CommandReport {
        self.mask(report, mayBeKilled: report.mayBeKilled)
    }

    /// Masks the report of a request, whose status is not an exit status.
    package func mask(response report: CommandReport) -> CommandReport {
        self.mask(report, mayBeKilled: false)
    }

    private func mask(_ report: CommandReport, mayBeKilled: Bool) -> CommandReport {
        var report = report
        if self.hasLoss, report.hidden == nil, !report.wasNeverSent {
            (report.standardOutput, report.standardError, report.headers, report.isOutputCut) = ("", "", nil, true)
        }
        guard !self.mask.isEmpty else {
            return report
        }
        func masked(_ text: String) -> String {
            self.mask.mask(text, isCut: report.isOutputCut, mayBeKilled: mayBeKilled)
        }
        var result = report
        result.replaceOutput(masked: masked(report.standardOutput), errors: masked(report.standardError))
        result.headers = report.headers?.map { self.mask.mask($0) }
        switch report.ending {
        case .notSent(let reason): result.ending = .notSent(reason: self.mask.mask(reason))
        case .inDoubt(let reason, let mayStillRun):
            result.ending = .inDoubt(reason: self.mask.mask(reason), mayStillRun: mayStillRun)
        case .exited, .signalled, .timedOut, .stopped: break
        }
        return result
    }

    /// A text longer than this may have been truncated in the middle of a secret.
    private static let maxUntruncatedLength = 1_024

    /// Masks the secrets in probe reports, because a server may echo what it was sent.
    package func mask(_ reports: [ProbeReport]) -> [ProbeReport] {
        guard !self.mask.isEmpty || self.hasLoss else {
            return reports
        }
        return reports.map { report in
            var facts = report.facts.mapValues { self.mask($0) }
            for field in OutputText.fields where facts[field] != nil && self.hasLoss {
                facts[field] = .string("<secret>")
            }
            let changed = OutputText.fields.filter { facts[$0] != report.facts[$0] }
            if !changed.isEmpty {
                facts[OutputText.maskedFact] = .strings(changed.sorted())
            }
            return ProbeReport(target: report.target, facts: facts)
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
        self.mask.mask(text, isCut: text.utf8.count > Self.maxUntruncatedLength)
    }
}

extension CommandReport {
    /// Whether a process of the command may have been killed while it printed a secret.
    ///
    /// Any failure counts, because shells, `timeout` and `ssh` each report a kill with a different status.
    package var mayBeKilled: Bool {
        self.ending != .exited(status: 0)
    }
}
