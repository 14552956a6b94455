// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The variables and functions available to an expression, with their types.
package struct CELEnvironment: Hashable, Sendable {
    /// The variables by name.
    ///
    /// A dotted name such as `cluster.id` is one variable and takes precedence over a field of `cluster`.
    package var variables: [String: CELType]
    /// The host's functions, in addition to the standard ones.
    package var functions: [CELFunctionDeclaration]
    /// Whether the host supports named time zones.
    ///
    /// If not, only `UTC` and fixed offsets are allowed.
    package var hasNamedZones: Bool

    package init(
        variables: [String: CELType] = [:],
        functions: [CELFunctionDeclaration] = [],
        hasNamedZones: Bool = false
    ) {
        self.variables = variables
        self.functions = functions
        self.hasNamedZones = hasNamedZones
    }
}

/// One overload of a function.
///
/// A method is called `receiver.name(…)`, and its receiver is the first parameter. A declaration under
/// the name of a standard function is never reached.
package struct CELFunctionDeclaration: Hashable, Sendable {
    package let name: String
    package let isMethod: Bool
    package let parameters: [CELType]
    package let result: CELType
    /// Whether the last parameter may be repeated.
    let isVariadic: Bool

    init(_ name: String, isMethod: Bool, _ parameters: [CELType], _ result: CELType, isVariadic: Bool) {
        precondition(!isMethod || !parameters.isEmpty, "a method has a receiver")
        self.name = name
        self.isMethod = isMethod
        self.parameters = parameters
        self.result = result
        self.isVariadic = isVariadic
    }

    package static func function(_ name: String, _ parameters: [CELType], _ result: CELType) -> Self {
        Self(name, isMethod: false, parameters, result, isVariadic: false)
    }

    package static func method(_ name: String, _ parameters: [CELType], _ result: CELType) -> Self {
        Self(name, isMethod: true, parameters, result, isVariadic: false)
    }

    static func variadic(_ name: String, _ parameter: CELType, _ result: CELType) -> Self {
        Self(name, isMethod: false, [parameter], result, isVariadic: true)
    }

    /// The parameter types without the receiver.
    var argumentTypes: [CELType] {
        Array(self.isMethod ? self.parameters.dropFirst() : self.parameters[...])
    }
}

extension CELFunctionDeclaration: CustomStringConvertible {
    /// The signature in documentation style, such as `list(T).contains(T) -> bool`.
    package var description: String {
        let arguments = self.argumentTypes.map(\.description).joined(separator: ", ")
        let receiver = self.isMethod ? "\(self.parameters[0])." : ""
        return "\(receiver)\(self.name)(\(arguments)\(self.isVariadic ? ", …" : "")) -> \(self.result)"
    }
}

/// The implementations of the host's functions.
///
/// The body receives the function name and the arguments, receiver first. An argument is never unknown, an interval or
/// a partial list, but its elements and fields may be unknown. The body may return `.unknown`, and returns `nil` if
/// there is no such function.
package struct CELHostFunctions: Sendable {
    package typealias Body = @Sendable (_ name: String, _ arguments: [CELValue]) throws(CELEvaluationError) -> CELValue?

    /// Returns a named zone's offset in seconds east of UTC at a Unix time, or `nil` if the zone is unknown.
    package typealias ZoneOffset = @Sendable (_ zone: String, _ moment: Int64) -> Int64?

    let body: Body
    private(set) var zoneOffset: ZoneOffset = { _, _ in nil }
    private(set) var guess: CELGuesser?
    /// The fields and variables that hold a program's output.
    private(set) var outputNames: Set<String> = []

    package init(_ body: @escaping Body) {
        self.body = body
    }

    package static let none = CELHostFunctions { _, _ throws(CELEvaluationError) in nil }

    /// Returns a copy that guesses the conditions over opaque values.
    package func with(guess: @escaping CELGuesser) -> Self {
        var copy = self
        copy.guess = guess
        return copy
    }

    /// Returns a copy whose comparisons with these fields and variables ignore one last newline on both sides.
    package func with(outputNames: Set<String>) -> Self {
        var copy = self
        copy.outputNames = outputNames
        return copy
    }

    /// Returns a copy that supports named time zones in timestamp getters.
    package func with(zones: @escaping ZoneOffset) -> Self {
        var copy = self
        copy.zoneOffset = zones
        return copy
    }
}

/// The values of variables during one evaluation.
package struct CELActivation: Hashable, Sendable {
    private var variables: [String: CELValue]
    /// Whether any variable has a dotted name such as `a.b`.
    private(set) var hasQualifiedNames: Bool

    static let empty = CELActivation()

    package init(_ variables: [String: CELValue] = [:]) {
        self.variables = variables
        self.hasQualifiedNames = variables.keys.contains { $0.utf8.contains(UInt8(ascii: ".")) }
    }

    package subscript(name: String) -> CELValue? {
        get { self.variables[name] }
        set {
            self.variables[name] = newValue
            self.hasQualifiedNames = self.hasQualifiedNames || name.utf8.contains(UInt8(ascii: "."))
        }
    }

    /// Returns an inner scope in which `name` shadows any outer variable.
    package func adding(_ name: String, _ value: CELValue) -> Self {
        var copy = self
        copy[name] = value
        return copy
    }

    /// The names, sorted.
    package var names: [String] {
        self.variables.keys.sorted()
    }
}
