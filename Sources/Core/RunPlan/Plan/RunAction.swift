// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Swift names the key of an unlabelled associated value `_0`, and stores contain that key.
// swift-format-ignore-file: NoLeadingUnderscores

package import RunVocabulary

/// A command on each target, in batches.
package struct RunAction: Hashable, Sendable, Codable {
    /// Without targets it runs on the engine's own machine (`local: true`).
    package var targets: Targets?
    package var command: CommandSpecification
    /// The effect that the step declares.
    package var effect: EffectClass
    /// The effect that the command is known to have, if it is stronger than the declared one.
    package var knownEffect: EffectClass?
    /// Set if ``knownEffect`` depends on which paths and units a node uses.
    package var guess: EffectGuess?
    package var repeating: RepeatPolicy
    /// Per target and attempt.
    package var timeout: Milliseconds
    /// Set if ``timeout`` is a default above the minute: the time for `verify`, and for the target's return to service.
    package var checkTime: Milliseconds?
    /// The time after which a command that is still running is reported.
    package var reportAfter: Milliseconds?
    package var batch: Batch
    package var verify: Verify?
    package var become: BecomeChoice?
    /// A command's variables; a script has its own.
    package var environment: [NamedTemplate]?
    /// The working directory, or `nil` for the home directory.
    package var directory: Template?
    /// The standard input, or `nil` for none.
    package var input: Template?
    /// The exit statuses that mean success, or `nil` for zero alone.
    package var expected: [ClosedRange<Int>]?
    /// Set if the command is the script of a `file` step or of its undo.
    package var file: FileOperation?
    /// `true` if the effect applies to every node on the target's machine, as that of a reboot does; otherwise `nil`.
    package var affectsMachine: Bool?
    /// Set if the script runs as a file; plans before format 4 hold only its text.
    package var scriptFile: ScriptFile<Template>?

    package init(
        targets: Targets?,
        command: CommandSpecification,
        effect: EffectClass,
        repeating: RepeatPolicy,
        timeout: Milliseconds,
        batch: Batch,
        verify: Verify?
    ) {
        self.targets = targets
        self.command = command
        self.effect = effect
        self.repeating = repeating
        self.timeout = timeout
        self.batch = batch
        self.verify = verify
    }

    private enum CodingKeys: String, CodingKey {
        case targets = "targets"
        case command = "command"
        case effect = "effect"
        case knownEffect = "knownEffect"
        case guess = "guess"
        case repeating = "repeating"
        case timeout = "timeout"
        case checkTime = "checkTime"
        case reportAfter = "reportAfter"
        case batch = "batch"
        case verify = "verify"
        case become = "become"
        case environment = "environment"
        case directory = "directory"
        case input = "input"
        case expected = "expected"
        case file = "file"
        case scriptFile = "scriptFile"
        case affectsMachine = "affectsMachine"
    }
}

extension RunAction {
    /// The effect that guard rails, verification and limits use.
    ///
    /// A runbook cannot declare a command milder than it is known to be.
    package var fullEffect: EffectClass { self.knownEffect ?? self.effect }

    package var scriptArguments: [Template] { self.scriptFile?.arguments ?? [] }
}

package enum CommandSpecification: Hashable, Sendable, Codable {
    case service(name: String, verb: ServiceVerb)
    /// Every element arrives byte for byte.
    case command([Template])
    /// A POSIX sh text in which nothing is interpolated; values come in through the environment.
    case script(text: String, environment: [NamedTemplate])

    private enum CodingKeys: String, CodingKey {
        case service = "service"
        case command = "command"
        case script = "script"
    }

    private enum ServiceCodingKeys: String, CodingKey {
        case name = "name"
        case verb = "verb"
    }

    private enum CommandCodingKeys: String, CodingKey { case _0 = "_0" }

    private enum ScriptCodingKeys: String, CodingKey {
        case text = "text"
        case environment = "environment"
    }
}

package struct NamedTemplate: Hashable, Sendable, Codable {
    package var name: String
    package var value: Template

    package init(name: String, value: Template) {
        self.name = name
        self.value = value
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case value = "value"
    }
}

package enum ServiceVerb: String, Hashable, Sendable, Codable, CaseIterable {
    case start = "start"
    case stop = "stop"
    case restart = "restart"
    case status = "status"
    case reload = "reload"

    package var effect: EffectClass {
        switch self {
        case .start: .starts
        case .stop: .stops
        case .restart: .restarts
        case .status: .reads
        case .reload: .changes
        }
    }
}
