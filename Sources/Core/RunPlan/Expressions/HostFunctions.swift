// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions

/// The functions that Selfheal adds to CEL.
package enum HostFunctions {
    package static let declarations: [CELFunctionDeclaration] =
        [
            .function("quorum", [.list(.record(ResultTypes.node))], .int),
            .function("has_quorum", [.list(.record(ResultTypes.node))], .bool),
            .function("has_quorum", [.list(.record(ResultTypes.node)), .string], .bool),
            .function("best", [.list(.parameter("R"))], .parameter("R")),
            .function("problems", [.list(.parameter("R"))], .list(.string)),
            .function("has_symptom", [.record(ResultTypes.node), .string], .bool),
            .function("symptom", [.record(ResultTypes.node), .string], .string),
            .function("start_kind", [.record(ResultTypes.node)], .string),
            .function("start_objection", [.list(.record(ResultTypes.node))], .string),
        ] + ProbeSummary.all.map(\.declaration)

    /// The fields of nodes and results that each function reads implicitly, by function name.
    package static let fieldsRead: [String: Set<String>] = [
        "quorum": ["voter"], "has_quorum": ["voter", "serving"], "best": ["epoch", "zxid"],
        "problems": ["problem", "name"], "start_kind": ["roles"], "start_objection": ["roles"],
    ].merging(ProbeSummary.all.map { ($0.name, $0.inputs) }) { $1 }

    /// The functions that read the probed state of the nodes that they are given.
    package static let observing: Set<String> = Self.readingSymptoms.union(["has_quorum", "problems"])

    /// The functions that only triggers may call, because only the daemon's monitors report symptoms.
    package static let readingSymptoms: Set<String> = ["has_symptom", "symptom", "start_kind", "start_objection"]

    /// The symptoms that `start_kind` reads.
    static let startSymptoms = [Symptom.repair, "focus"]

    package static let table = Self.functions.with(outputNames: OutputText.fields)

    private static let functions = CELHostFunctions { name, arguments throws(CELEvaluationError) in
        switch name {
        case "quorum": try Self.quorum(arguments)
        case "has_quorum": try Self.hasQuorum(arguments)
        case "best": try Self.best(arguments)
        case "problems": try Self.problems(arguments)
        case "symptom": Self.symptom(arguments)
        case "has_symptom":
            switch Self.symptom(arguments) {
            case .string(let text): .bool(!text.isEmpty)
            case let unknown: unknown
            }
        case "start_kind": Self.startKind(of: arguments.first ?? .null)
        case "start_objection": Self.startObjection(arguments)
        default: try ProbeSummary.named(name)?.value(of: arguments)
        }
    }

    static func isBroker(_ node: CELValue) -> Bool {
        guard case .list(let roles)? = Self.field("roles", of: node) else {
            return false
        }
        return roles.contains(.string(RoleTraits.kafkaBroker.name))
    }

    private static func startKind(of node: CELValue) -> CELValue {
        let symptoms = Self.startSymptoms.map { Self.symptom([node, .string($0)]) }
        return symptoms.first { $0.uncertainty != nil }
            ?? .string(
                StartKind(repair: symptoms[0].text, focus: symptoms[1].text, isBroker: Self.isBroker(node)).rawValue
            )
    }

    private static func startObjection(_ arguments: [CELValue]) -> CELValue {
        guard case .list(let nodes)? = arguments.first else {
            return .unknown(arguments.first?.uncertainty ?? CELUnknown("'start_objection' needs a list of nodes"))
        }
        var starts: [(kind: StartKind, objection: String)] = []
        for node in nodes {
            let (kind, objection) = (Self.startKind(of: node), Self.symptom([node, .string("objection")]))
            guard let known = StartKind(rawValue: kind.text), objection.uncertainty == nil else {
                return kind.uncertainty == nil ? objection : kind
            }
            starts.append((known, objection.text))
        }
        return .string(StartKind.objection(to: starts))
    }

    /// Returns the text of a node's symptom, which is empty if the symptom is absent or no monitor of the node has it.
    private static func symptom(_ arguments: [CELValue]) -> CELValue {
        guard let node = arguments.first, node.uncertainty == nil, case .string(let name)? = arguments.last else {
            return .unknown(arguments.compactMap(\.uncertainty).first ?? CELUnknown("a symptom needs a name"))
        }
        switch Self.field(Symptom.factName(name), of: node) {
        case .bool(true)?: return .string(name)
        case .bool(false)?, nil: return .string("")
        case let value?: return value
        }
    }

    /// Returns the number of voters that form a majority of the nodes.
    ///
    /// Observers do not count.
    private static func quorum(_ arguments: [CELValue]) throws(CELEvaluationError) -> CELValue {
        guard case .list(let nodes) = arguments.first else {
            throw CELEvaluationError(.hostFunction, "'quorum' needs a list of nodes")
        }
        let voters = nodes.count { if case .bool(true) = Self.field("voter", of: $0) { true } else { false } }
        return .int(Int64(Inventory.quorum(voters: voters)))
    }

    /// Returns whether a majority of the voters serves, which is unknown only if the unknown nodes decide it.
    ///
    /// A second argument names a node that counts as not serving.
    private static func hasQuorum(_ arguments: [CELValue]) throws(CELEvaluationError) -> CELValue {
        guard case .list(let nodes) = arguments.first else {
            throw CELEvaluationError(.hostFunction, "'has_quorum' needs a list of nodes")
        }
        let absent = arguments.dropFirst().first
        if let unknown = absent?.uncertainty {
            return .unknown(unknown)
        }
        var (voters, serving, undecided) = (0, 0, 0)
        var unknown: CELUnknown?
        for node in nodes {
            guard case .bool(let isVoter)? = Self.field("voter", of: node) else {
                return .unknown(Self.reason(forUnknown: "voter", of: node))
            }
            guard isVoter else {
                continue
            }
            voters += 1
            guard absent == nil || Self.field("name", of: node) != absent else {
                continue
            }
            if case .bool(let isServing)? = Self.field("serving", of: node) {
                serving += isServing ? 1 : 0
            } else {
                undecided += 1
                let reason = Self.reason(forUnknown: "serving", of: node)
                unknown = unknown?.merged(with: reason) ?? reason
            }
        }
        let needed = Inventory.quorum(voters: voters)
        if let unknown, serving < needed, serving + undecided >= needed {
            return .unknown(unknown)
        }
        return .bool(serving >= needed)
    }

    private static func reason(forUnknown field: String, of node: CELValue) -> CELUnknown {
        node.uncertainty ?? Self.field(field, of: node)?.uncertainty ?? CELUnknown("a node has no '\(field)'")
    }

    /// Returns `NAME: PROBLEM` for each result or node that has a problem.
    private static func problems(_ arguments: [CELValue]) throws(CELEvaluationError) -> CELValue {
        guard case .list(let elements) = arguments.first else {
            throw CELEvaluationError(.hostFunction, "'problems' needs a list of results or nodes")
        }
        var lines: [CELValue] = []
        for element in elements {
            let problem = Self.field("problem", of: element) ?? element
            if let unknown = problem.uncertainty {
                return .unknown(unknown)
            }
            guard Self.field("problem", of: element) != nil, case .string(let text) = problem else {
                throw CELEvaluationError(.hostFunction, "'problems' needs results or nodes that have a 'problem'")
            }
            guard !text.isEmpty else {
                continue
            }
            let name = Self.field("name", of: Self.field("target", of: element) ?? element)
            if case .string(let name)? = name, !name.isEmpty {
                lines.append(.string("\(name): \(text)"))
            } else {
                lines.append(problem)
            }
        }
        return .list(lines)
    }

    /// Returns the result with the highest epoch and then zxid, whose data can seed a new quorum.
    private static func best(_ arguments: [CELValue]) throws(CELEvaluationError) -> CELValue {
        guard case .list(let results) = arguments.first else {
            throw CELEvaluationError(.hostFunction, "'best' needs a list of results")
        }
        let ranked = results.compactMap { result -> (rank: (Int64, Int64), result: CELValue)? in
            guard case .int(let epoch) = Self.field("epoch", of: result),
                case .int(let zxid) = Self.field("zxid", of: result)
            else {
                return nil
            }
            return ((epoch, zxid), result)
        }
        guard let best = ranked.max(by: { $0.rank < $1.rank }) else {
            throw CELEvaluationError(
                .hostFunction,
                "'best' has nothing to choose from: no result has a known epoch and zxid"
            )
        }
        guard ranked.filter({ $0.rank == best.rank }).count == 1 else {
            throw CELEvaluationError(
                .hostFunction,
                "'best' cannot choose: several results have the same epoch and zxid"
            )
        }
        return best.result
    }

    private static func field(_ name: String, of value: CELValue) -> CELValue? {
        switch value {
        case .record(let record): record[name]
        // When a user tries out an expression, the nodes are plain maps.
        case .map(let map): map[name]
        default: nil
        }
    }
}
