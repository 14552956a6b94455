// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

extension EarlierWork {
    /// The readings and decisions of the earlier run, with which a retry compares its own.
    package struct Trace: Hashable, Sendable, Codable {
        /// The readings that preceded a change, by the place of their step's first visit.
        package var readings: [String: Reading] = [:]
        /// The verdict of each `when` that preceded a change, by place.
        package var guards: [String: [String]] = [:]
        /// The branch, targets or elements of each step that preceded or made a change, by place.
        package var choices: [String: [String]] = [:]
        /// The places that were entered, except those in finished iterations and calls.
        package var entered: [String] = []
        /// The iterations and calls that ran to their end, whether or not they are skipped whole.
        package var ended: [String] = []
        /// The outside values on which each finished iteration or call depended, by place and description.
        package var inputs: [String: [String: String]] = [:]
        /// The run in which each manual step was done, by place.
        package var confirmed: [String: RunID] = [:]
        /// The places, without elements, of the changes that an edit has added.
        package var addedSteps: [String] = []
        /// The value of `run.id`, if a completed command contains it; otherwise the retry uses its own.
        package var runID: RunID?
        /// The nodes that the earlier run restarted and did not see back, or `nil` if there are none.
        package var missingNodes: [NodeName]?
        /// The nodes that must serve again once a stop or a drain of the earlier run is reversed, or `nil`.
        package var postponedNodes: [NodeName]?
        /// `nil` if no other run has changed the nodes of the retry.
        package var laterRuns: LaterRuns?

        package init() {}

        private enum CodingKeys: String, CodingKey {
            case readings = "readings"
            case guards = "guards"
            case choices = "choices"
            case entered = "entered"
            case ended = "ended"
            case inputs = "inputs"
            case confirmed = "confirmed"
            case addedSteps = "addedSteps"
            case runID = "runID"
            case missingNodes = "missingNodes"
            case postponedNodes = "postponedNodes"
            case laterRuns = "laterRuns"
        }
    }

    /// The runs that have changed the nodes of a retry since the earlier run began.
    package struct LaterRuns: Hashable, Sendable, Codable {
        /// Their description for a question, on one line.
        package var text: String
        package var runs: [RunID] = []
        /// The nodes that they have changed; an empty name stands for local commands and requests.
        package var targets: [String] = []
        /// The targets on which the same runbook has succeeded, or has run with other parameters.
        package var superseded: [String] = []

        package init(text: String) {
            self.text = text
        }

        private enum CodingKeys: String, CodingKey {
            case text = "text"
            case runs = "runs"
            case targets = "targets"
            case superseded = "superseded"
        }
    }

    /// The results of a probe, of a command or call that only read, or of a `set` that read the facts of nodes.
    package struct Reading: Hashable, Sendable, Codable {
        package struct Result: Hashable, Sendable, Codable {
            package var target: NodeName?
            package var facts: [String: Fact]
            package var output: Output?
            package var hasSucceeded = true
            /// Whether it replaces the fresh result, because a check compares with it, as with a boot id before a reboot.
            package var isBaseline = false

            package init(target: NodeName?, facts: [String: Fact] = [:], output: Output? = nil) {
                self.target = target
                self.facts = facts
                self.output = output
            }

            private enum CodingKeys: String, CodingKey {
                case target = "target"
                case facts = "facts"
                case output = "output"
                case hasSucceeded = "succeeded"
                case isBaseline = "baseline"
            }
        }

        package var run: RunID
        package var place: String
        package var results: [Result] = []
        /// The variables whose facts are the names of nodes.
        package var nodeVariables: [String] = []
        /// Whether a change that is still in effect followed it.
        package var mayBeAltered = false

        package init(run: RunID, place: String) {
            self.run = run
            self.place = place
        }

        private enum CodingKeys: String, CodingKey {
            case run = "run"
            case place = "place"
            case results = "results"
            case nodeVariables = "nodeVariables"
            case mayBeAltered = "mayBeAltered"
        }
    }

    /// A file as a `file` step left it.
    package struct File: Hashable, Sendable, Codable {
        package var path: String
        package var mode: String?
        package var become: Become?
        /// The SHA-256 of the content in hexadecimal, or the keyed fingerprint of that if the content has a secret.
        package var checksum: String
        package var hasSecret: Bool

        package init(path: String, mode: String?, become: Become?, checksum: String, hasSecret: Bool) {
            self.path = path
            self.mode = mode
            self.become = become
            self.checksum = checksum
            self.hasSecret = hasSecret
        }

        private enum CodingKeys: String, CodingKey {
            case path = "path"
            case mode = "mode"
            case become = "become"
            case checksum = "checksum"
            case hasSecret = "hasSecret"
        }
    }
}
