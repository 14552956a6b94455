// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions

/// The definition of one kind of probe.
///
/// The parser, the compiler, monitors, the simulator, the verifier and the command line all read it. Only the adapter, which
/// talks to the server, is written separately. CONTRIBUTING.md shows how to add a kind.
package final class ProbeDescriptor: Sendable {
    /// The key that selects the probe in runbooks, monitors and scenarios.
    package let name: String
    package let summary: String
    /// The arguments, in the order in which plans store them.
    ///
    /// Empty for the ``modeled`` kinds, whose arguments are in their own case of ``ProbeSpecification``.
    package let arguments: [ProbeArgument]
    /// The fields of a result, except `target`.
    package let fields: [ProbeField]
    /// The fields that a run's progress output shows for each target.
    package let headlineFields: [String]
    /// The rule for a monitor without `healthy:`; `nil` if the monitor must have one.
    package let health: ProbeHealthRule?
    package let samples: ProbeSamples
    package let resultType: CELRecordType

    init(
        name: String,
        summary: String,
        arguments: [ProbeArgument] = [],
        fields: [ProbeField],
        headlineFields: [String] = [],
        health: ProbeHealthRule?,
        samples: ProbeSamples = ProbeSamples()
    ) {
        self.name = name
        self.summary = summary
        self.arguments = arguments
        self.fields = fields
        self.headlineFields = headlineFields
        self.health = health
        self.samples = samples
        self.resultType = ResultTypes.result("\(name)_result", fields.map { ($0.name, $0.type) })
    }

    /// The argument that names a port of each target; `nil` if the probe asks a third party, such as a name server.
    package var portArgument: ProbeArgument? {
        self.arguments.first { $0.type == .port }
    }

    /// The argument that can replace the targets and their port with a complete address.
    package var addressArgument: ProbeArgument? {
        self.portArgument == nil ? nil : self.arguments.first { $0.type == .url || $0.type == .hostAndPort }
    }
}

extension ProbeDescriptor: Hashable, CustomStringConvertible {
    package static func == (left: ProbeDescriptor, right: ProbeDescriptor) -> Bool {
        left === right
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(self.name)
    }

    package var description: String { self.name }
}

/// One argument of a probe.
package struct ProbeArgument: Hashable, Sendable {
    package enum ValueType: Hashable, Sendable {
        case text
        /// An `http://` or `https://` URL.
        case url
        /// A host name or an address, with or without a port.
        case host
        case hostAndPort
        /// The name of a JMX MBean.
        case objectName
        case kubernetesName
        /// A program and its arguments, as ``CommandWords`` splits them. It can have secrets, but no expressions.
        case commandLine
        /// The name of a node's port, or a number.
        case port
        case choice([String])
        /// A reference to a secret, `${NAME}` or `${file:/path}`, which the adapter reads for each probe.
        case secret

        /// Whether a value can contain `${{ … }}` expressions.
        package var isTemplate: Bool {
            switch self {
            case .text, .url, .host, .hostAndPort, .objectName, .kubernetesName, .commandLine: true
            case .port, .choice, .secret: false
            }
        }
    }

    package let name: String
    package let type: ValueType
    /// A noun phrase, which also completes the message about a missing argument.
    package let summary: String
    package let isRequired: Bool
    package let defaultValue: String?

    init(_ name: String, _ type: ValueType, _ summary: String, isRequired: Bool = false, default value: String? = nil) {
        self.name = name
        self.type = type
        self.summary = summary
        self.isRequired = isRequired
        self.defaultValue = value
    }
}

/// One field of a probe's result.
package struct ProbeField: Hashable, Sendable {
    package let name: String
    package let type: CELType
    package let summary: String
    /// All values of a string field; empty if it can hold any text.
    package let words: [String]
    /// The values of an integer field that scenarios accept and the verifier tries.
    package let range: ClosedRange<Int64>
    /// Whether an answer in a scenario can set the field.
    package let isScriptable: Bool

    init(
        _ name: String,
        _ type: CELType,
        _ summary: String,
        words: [String] = [],
        range: ClosedRange<Int64> = 0...Int64.max,
        isScriptable: Bool = true
    ) {
        self.name = name
        self.type = type
        self.summary = summary
        self.words = words
        self.range = range
        self.isScriptable = isScriptable
    }

    static let answered = Self(
        "answered",
        .bool,
        "Whether the server answered. False after a refused connection, unknown after a timeout.",
        isScriptable: false
    )
    static let latency = Self("latency", .duration, "The time that the probe took.", isScriptable: false)
    static let problem = Self("problem", .string, "What went wrong; empty if nothing did.", isScriptable: false)
}

/// Decides from a probe's result whether a node is up.
package struct ProbeHealthRule: Sendable {
    /// The condition in words, such as "the pods are ready".
    package let summary: String
    /// Returns whether the node is up, or `nil` if that is unknown, and may put the reason into `problem`.
    package let evaluate: @Sendable (inout [String: Fact]) -> Fact?

    init(_ summary: String, evaluate: @escaping @Sendable (inout [String: Fact]) -> Fact?) {
        self.summary = summary
        self.evaluate = evaluate
    }
}

extension ProbeDescriptor {
    /// The maximum number of characters that a health rule quotes from a result.
    static let problemLength = 500
}
