// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The remaining cost budget of an evaluation.
struct CELCost {
    private(set) var remaining: Int
    private let limit: Int

    init(limit: Int) {
        self.remaining = limit
        self.limit = limit
    }

    mutating func spend(_ amount: Int) throws(CELEvaluationError) {
        self.remaining -= amount
        if self.remaining < 0 {
            throw self.excess
        }
    }

    private var excess: CELEvaluationError {
        CELEvaluationError(
            .costExceeded,
            "the evaluation was stopped because it costs more than \(self.limit)",
            help: "filter early, and avoid macros inside macros"
        )
    }

    /// Charges for reading or producing text or bytes.
    mutating func spend(bytes: Int) throws(CELEvaluationError) {
        try self.spend(bytes / 16)
    }
}

/// A standard function, with its overloads and its implementation.
struct CELStandardFunction: Sendable {
    /// The implementation, which receives the receiver first and returns `nil` if no overload matches.
    typealias Body = @Sendable ([CELValue], inout CELCost) throws(CELEvaluationError) -> CELValue?

    let overloads: [CELFunctionDeclaration]
    /// Whether the body deals with unknown values, intervals and partial lists itself.
    let takesUncertain: Bool
    /// For a timestamp getter, the implementation that takes an offset in seconds east of UTC.
    let atOffset: (@Sendable (CELTimestamp, Int64) -> CELValue)?
    let body: Body

    init(
        _ overloads: [CELFunctionDeclaration],
        takesUncertain: Bool = false,
        atOffset: (@Sendable (CELTimestamp, Int64) -> CELValue)? = nil,
        _ body: @escaping Body
    ) {
        self.overloads = overloads
        self.takesUncertain = takesUncertain
        self.atOffset = atOffset
        self.body = body
    }

    static func named(_ name: String, isMethod: Bool) -> CELStandardFunction? {
        isMethod ? self.methods[name] : self.functions[name]
    }

    /// Returns all overloads with this name, both functions and methods.
    static func overloads(named name: String) -> [CELFunctionDeclaration] {
        self.overloads[name] ?? []
    }

    /// The names, sorted.
    static let names: [String] = Set(
        all.flatMap { $0.overloads.map(\.name) } + CELMacro.Name.allCases.map(\.rawValue) + ["has"]
    ).sorted()

    private static let all: [CELStandardFunction] =
        conversions + times + strings + patterns + formatting + lists + numbers + bits + optionals + json

    private static let overloads: [String: [CELFunctionDeclaration]] = Dictionary(
        grouping: all.flatMap(\.overloads),
        by: \.name
    )

    private static let functions = index(isMethod: false)
    private static let methods = index(isMethod: true)

    /// Whether some function with dots in its name ends with this word, as `math.greatest` does.
    static func isNamespaced(_ word: String) -> Bool {
        self.lastWords.contains(word)
    }

    private static let lastWords = Set(
        functions.keys.compactMap { name in
            name.contains(".") ? name.split(separator: ".").last.map { String($0) } : nil
        }
    )

    private static func index(isMethod: Bool) -> [String: CELStandardFunction] {
        var result: [String: CELStandardFunction] = [:]
        for function in self.all {
            for overload in function.overloads where overload.isMethod == isMethod {
                result[overload.name] = function
            }
        }
        return result
    }
}

extension CELEvaluationError {
    static func overflow(_ what: String) -> Self {
        Self(.overflow, what)
    }
}
