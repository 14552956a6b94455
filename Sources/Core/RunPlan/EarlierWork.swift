// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The work of a failed run with which its retry compares its own.
///
/// A *place* identifies a step across runs. It is the step's key with each loop index replaced by the element, such as
/// `each[web1]/restart`, because a retry may compute the list in another order.
package struct EarlierWork: Hashable, Sendable, Codable {
    /// A command or request that the earlier run reached.
    package struct Command: Hashable, Sendable, Codable {
        package enum State: String, Hashable, Sendable, Codable {
            case done = "done"
            /// Its `verify` did not pass, and is repeated.
            case unverified = "unverified"
            /// It is a stop or a fence that nothing has reversed, and must be observed to hold.
            case mustHold = "must_hold"
            /// It did not succeed, or could not be sent.
            case failed = "failed"
            case undone = "undone"
            case cleanedUp = "cleaned_up"
            /// It is sent again if the retry reaches it, as after `--from`.
            case repeated = "repeated"

            /// Whether the command ran to its end and was not reversed.
            package var isCompleted: Bool {
                switch self {
                case .done, .unverified, .mustHold: true
                case .failed, .undone, .cleanedUp, .repeated: false
                }
            }
        }

        /// The run that sent it, which may precede the one that is retried.
        package var run: RunID
        package var place: String
        package var target: NodeName?
        package var summary: String
        /// The digest of the command with its user, directory, environment and input.
        package var digest: String
        package var effect: EffectClass
        package var state: State
        /// `nil` if the result is unknown or was too long to be kept.
        package var output: Output?
        /// The reasons that the retry asks before it skips or sends the command, one on each line.
        package var doubt: String?
        /// The parts of the command, abridged, with which a question shows a difference.
        package var details: [String]?
        /// The service that it controls, if its step names one.
        package var service: String?
        /// `true` if it stops the service that the node's monitor probes.
        package var stopsNode: Bool?
        /// `true` if it contains the value of `run.id`.
        package var hasRunID: Bool?
        /// The keyed fingerprint of each secret that it sent, by name; empty for one that is not known.
        package var secrets: [String: String]?
        package var file: File?
        /// The nodes that it has drained and that the run did not return, or `nil` if there are none.
        package var drained: [NodeName]?

        package init(
            run: RunID,
            place: String,
            target: NodeName?,
            summary: String,
            digest: String,
            effect: EffectClass,
            state: State,
            output: Output?
        ) {
            self.place = place
            self.target = target
            self.run = run
            self.summary = summary
            self.digest = digest
            self.effect = effect
            self.state = state
            self.output = output
        }

        /// A stored state that is no ``State``, such as `uncertain`, becomes a doubt, about which the retry asks.
        package init(from decoder: any Decoder) throws {
            let container = try decoder.container(keyedBy: CodingKeys.self)
            let state = State(rawValue: try container.decode(String.self, forKey: .state))
            self.state = state ?? .done
            self.doubt =
                state == nil
                ? "a later command may have reversed it" : try container.decodeIfPresent(String.self, forKey: .doubt)
            self.run = try container.decode(RunID.self, forKey: .run)
            self.place = try container.decode(String.self, forKey: .place)
            self.target = try container.decodeIfPresent(NodeName.self, forKey: .target)
            self.summary = try container.decode(String.self, forKey: .summary)
            self.digest = try container.decode(String.self, forKey: .digest)
            self.effect = try container.decode(EffectClass.self, forKey: .effect)
            self.output = try container.decodeIfPresent(Output.self, forKey: .output)
            self.details = try container.decodeIfPresent([String].self, forKey: .details)
            self.service = try container.decodeIfPresent(String.self, forKey: .service)
            self.stopsNode = try container.decodeIfPresent(Bool.self, forKey: .stopsNode)
            self.hasRunID = try container.decodeIfPresent(Bool.self, forKey: .hasRunID)
            self.secrets = try container.decodeIfPresent([String: String].self, forKey: .secrets)
            self.file = try container.decodeIfPresent(File.self, forKey: .file)
            self.drained = try container.decodeIfPresent([NodeName].self, forKey: .drained)
        }

        private enum CodingKeys: String, CodingKey {
            case place = "place"
            case target = "target"
            case run = "run"
            case summary = "summary"
            case digest = "digest"
            case effect = "effect"
            case state = "state"
            case output = "output"
            case doubt = "doubt"
            case details = "details"
            case service = "service"
            case stopsNode = "stopsNode"
            case hasRunID = "hasRunID"
            case secrets = "secrets"
            case file = "file"
            case drained = "drained"
        }
    }

    package struct Output: Hashable, Sendable, Codable {
        package var status: Int
        package var standardOutput: String
        package var standardError: String
        package var isCut: Bool
        /// The names of the streams whose bytes were not UTF-8.
        package var nonUTF8: [String]?
        /// The names of the streams in which a secret was masked.
        package var masked: [String]?
        package var headers: [String]?
        /// `nil` unless the step makes a secret.
        package var hidden: HiddenOutput?

        package init(status: Int, standardOutput: String, standardError: String, isCut: Bool, headers: [String]?) {
            self.status = status
            self.standardOutput = standardOutput
            self.standardError = standardError
            self.isCut = isCut
            self.headers = headers
        }

        private enum CodingKeys: String, CodingKey {
            case status = "status"
            case standardOutput = "stdout"
            case standardError = "stderr"
            case isCut = "cut"
            case nonUTF8 = "not_utf8"
            case masked = "masked"
            case headers = "headers"
            case hidden = "hidden"
        }
    }

    /// The run that the retry continues.
    package var run: RunID
    /// The commands in the order in which they ended.
    package var commands: [Command] = []
    /// The places of the iterations and calls that are skipped whole.
    package var finished: [String] = []
    /// The outputs of the calls that are skipped whole, by place and name, or `nil` if they have none.
    package var outputs: [String: [String: Fact]]?
    /// The places of the steps whose cleanup has not succeeded.
    package var cleanups: [String] = []
    /// Whether a step is refused where the run would otherwise pause and ask.
    package var isUnattended = false
    /// The answers from the preview by the id of their question: `true` for yes, and `false` for skip.
    package var answers: [String: Bool]?
    /// `nil` counts as an empty trace.
    package var trace: Trace?
    /// The incident of the earlier run, which the retry continues.
    package var incident: String?

    package init(run: RunID) {
        self.run = run
    }

    private enum CodingKeys: String, CodingKey {
        case run = "run"
        case commands = "commands"
        case finished = "finished"
        case outputs = "outputs"
        case cleanups = "cleanups"
        case isUnattended = "isUnattended"
        case answers = "answers"
        case incident = "incident"
        case trace = "trace"
    }
}
