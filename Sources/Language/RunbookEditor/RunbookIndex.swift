// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions
package import KeyTables
package import RunbookCompiler
package import RunbookSource
package import RunbookYAML

/// An index of a runbook's text: its definitions, references, keys and expressions.
package struct RunbookIndex: Sendable {
    /// A user-defined name.
    package struct Symbol: Hashable, Sendable {
        package enum Kind: String, Hashable, Sendable {
            case step
            case parameter
            case setting
            case selection
            /// A loop or `set` variable.
            case variable
            /// An entry of `define`.
            case expression
        }

        package let kind: Kind
        package let name: String
    }

    package struct Mention: Sendable {
        package let symbol: Symbol
        /// The name alone, without quotes around it.
        package let span: SourceSpan
        package let isDefinition: Bool
        /// The range of the whole definition.
        package let whole: SourceSpan
    }

    /// An expression, either bare or inside a template.
    package struct ExpressionPlace: Sendable {
        package let expression: CELExpression
        package let place: NameScopes.Place
        let map: YAMLScalarMap
        let offset: Int
        package let span: SourceSpan

        package func span(of range: Range<Int>) -> SourceSpan {
            self.map.span(ofUTF8Range: range.lowerBound + self.offset..<range.upperBound + self.offset)
        }
    }

    package struct KeyPlace: Sendable {
        package let key: Key
        package let span: SourceSpan
        package let isChoice: Bool
    }

    /// A step and its nested steps, for the document outline.
    package struct Outline: Sendable {
        package let name: String
        package let detail: String
        /// `nil` for a group or a branch.
        package let kind: Symbol.Kind?
        package let span: SourceSpan
        package let nameSpan: SourceSpan
        package var children: [Outline] = []
    }

    package private(set) var mentions: [Mention] = []
    package private(set) var expressions: [ExpressionPlace] = []
    package private(set) var keys: [KeyPlace] = []
    package private(set) var outline: [Outline] = []

    /// The names in each list of steps.
    var stepLists: [[String]] = []
    /// The index in ``stepLists`` of the step or group that begins on each line.
    var listsByLine: [Int: Int] = [:]
    /// The positions of `escalate`, `fail` and `continue` as routes.
    private var routeWords: [(meaning: String, span: SourceSpan)] = []

    let grammar: RunbookGrammar
    let verbs: Set<String>
    private var definitions: [Symbol: Int] = [:]
    /// The root names of expressions, which are resolved once all definitions are known.
    private var roots: [(name: String, span: SourceSpan)] = []

    package init(of root: YAMLNode, grammar: RunbookGrammar) {
        self.grammar = grammar
        self.verbs = Set(grammar.verbs)
        self.walk(root, grammar.root, StepContext())
        let steps = self.stepOutlines(of: root)
        self.outline += steps
        for root in self.roots {
            for kind in [Symbol.Kind.expression, .variable, .selection] {
                let symbol = Symbol(kind: kind, name: root.name)
                if self.definitions[symbol] != nil {
                    self.mention(symbol, at: root.span)
                    break
                }
            }
        }
        self.roots = []
    }

    // MARK: Queries

    package func definition(of symbol: Symbol) -> Mention? {
        self.definitions[symbol].map { self.mentions[$0] }
    }

    /// Returns the steps in the same list, which are the possible jump targets, or `nil` for an unknown step.
    ///
    /// A step without a known id is found by its first line.
    package func steps(beside name: String?, line: Int) -> [String]? {
        name.flatMap { name in self.stepLists.first { $0.contains(name) } }
            ?? self.listsByLine[line].map { self.stepLists[$0] }
    }

    func routeWord(at offset: Int) -> (meaning: String, span: SourceSpan)? {
        self.routeWords.first { $0.span.contains(utf8Offset: offset) }
    }

    /// The names of one kind, in the order of the file.
    package func names(_ kind: Symbol.Kind) -> [String] {
        self.mentions.filter { $0.isDefinition && $0.symbol.kind == kind }.map(\.symbol.name)
    }

    package func mention(at offset: Int) -> Mention? {
        self.mentions.first { $0.span.start.offset <= offset && offset <= $0.span.end.offset }
    }

    /// Returns all mentions of a symbol in file order, including its definition.
    package func mentions(of symbol: Symbol) -> [Mention] {
        self.mentions.filter { $0.symbol == symbol }.sorted { $0.span.start < $1.span.start }
    }

    package func expression(at offset: Int) -> ExpressionPlace? {
        self.expressions.first { $0.span.start.offset <= offset && offset <= $0.span.end.offset }
    }

    package func key(at offset: Int) -> KeyPlace? {
        self.keys.first { $0.span.contains(utf8Offset: offset) }
    }
}

// MARK: Traversal

extension RunbookIndex {
    /// The context that is passed down the tree.
    private struct StepContext {
        /// The innermost step or group.
        var step: (id: String?, line: Int)?
        /// The top-level key, and the innermost one.
        var section: String?
        var key = ""

        var place: NameScopes.Place {
            guard let step = self.step else {
                return RunbookGrammar.place(ofSection: self.section ?? "")
            }
            return step.id.map { .step($0, key: self.key) } ?? .line(step.line, key: self.key)
        }
    }

    private mutating func walk(_ node: YAMLNode, _ rule: ValueType, _ around: StepContext) {
        // An alias's content is indexed at its anchor.
        guard node.alias == nil else {
            return
        }
        switch node.kind {
        case .scalar(let scalar): self.read(scalar, rule, around)
        case .sequence(let elements):
            guard let inner = self.grammar.elements(of: rule) else {
                return
            }
            for element in elements {
                self.walk(element, inner, around)
            }
        case .mapping(let pairs):
            var (around, rule) = (around, rule)
            if self.grammar.isNamed("step", rule) {
                around.step = (node["id"]?.scalar?.text, node.span.start.line)
                if let name = node["id"]?.scalar {
                    self.define(.step, name, whole: node.span)
                } else if self.isGroup(node) {
                    rule = self.grammar.group(in: rule) ?? rule
                }
            }
            for pair in pairs {
                self.walk(pair, rule, around)
            }
        }
    }

    private mutating func walk(_ pair: YAMLPair, _ rule: ValueType, _ around: StepContext) {
        guard let value = self.grammar.value(of: pair.key.text, in: rule) else {
            return
        }
        var around = around
        (around.section, around.key) = (around.section ?? pair.key.text, pair.key.text)
        if let key = self.grammar.key(pair.key.text, of: rule) {
            let isChoice = self.grammar.choices(in: rule).contains(key.name)
            self.keys.append(KeyPlace(key: key, span: pair.key.span, isChoice: isChoice))
        } else if self.grammar.isNamed("parameter", value) {
            self.define(.parameter, pair.key, whole: pair.span)
        } else if self.grammar.isNamed("setting", value) {
            self.define(.setting, pair.key, whole: pair.span)
        } else if self.grammar.isNamed("selection", value) {
            self.define(.selection, pair.key, whole: pair.span)
        } else if around.section == "define" {
            self.define(.expression, pair.key, whole: pair.span)
        } else if self.grammar.isNamed("set", rule) {
            self.define(.variable, pair.key, whole: pair.span)
        }
        if pair.key.text == "as", let name = pair.value.scalar {
            self.define(.variable, name, whole: name.span)
        }
        self.walk(pair.value, value, around)
    }

    private mutating func define(_ kind: Symbol.Kind, _ name: YAMLScalar, whole: SourceSpan) {
        let symbol = Symbol(kind: kind, name: name.text)
        if self.definitions[symbol] == nil {
            self.definitions[symbol] = self.mentions.count
        }
        let span = name.span(ofUTF8Range: 0..<name.text.utf8.count)
        self.mentions.append(Mention(symbol: symbol, span: span, isDefinition: true, whole: whole))
    }

    private mutating func mention(_ symbol: Symbol, at span: SourceSpan) {
        self.mentions.append(Mention(symbol: symbol, span: span, isDefinition: false, whole: span))
    }

    private mutating func read(_ scalar: YAMLScalar, _ rule: ValueType, _ around: StepContext) {
        let references = self.grammar.references(of: rule)
        guard !references.isEmpty, !scalar.text.isEmpty else {
            return
        }
        let place = around.place
        if self.grammar.isRoute(rule), let route = RunbookGrammar.routeWords.first(where: { $0.word == scalar.text }) {
            self.routeWords.append((route.meaning, scalar.span))
        }
        if references.contains(.step) {
            let span = scalar.span(ofUTF8Range: 0..<scalar.text.utf8.count)
            self.mention(Symbol(kind: .step, name: scalar.text), at: span)
        } else if references.contains(.selection) {
            let span = scalar.span(ofUTF8Range: 0..<scalar.text.utf8.count)
            self.mention(Symbol(kind: .selection, name: scalar.text), at: span)
        } else if references.contains(.expression), let expression = CELExpression.parse(scalar.text).0 {
            self.add(
                ExpressionPlace(expression: expression, place: place, map: scalar.map, offset: 0, span: scalar.span)
            )
        } else if references.contains(.text), scalar.text.contains("${{") {
            let map = scalar.map
            for part in CELTemplate.parse(scalar.text).0?.interpolations ?? [] {
                self.add(
                    ExpressionPlace(
                        expression: part.expression,
                        place: place,
                        map: map,
                        offset: part.offset,
                        span: map.span(ofUTF8Range: part.range)
                    )
                )
            }
        }
    }

    private mutating func add(_ place: ExpressionPlace) {
        self.expressions.append(place)
        for reference in place.expression.referencedPaths {
            switch reference.root {
            case "steps" where reference.path.count > 1:
                let range = reference.ranges[1]
                self.mention(Symbol(kind: .step, name: reference.path[1]), at: place.span(of: range))
            case "parameters" where reference.path.count > 1:
                let range = reference.ranges[1]
                self.mention(Symbol(kind: .parameter, name: reference.path[1]), at: place.span(of: range))
            case "settings" where reference.path.count > 1:
                let range = reference.ranges[1]
                self.mention(Symbol(kind: .setting, name: reference.path[1]), at: place.span(of: range))
            default:
                self.roots.append((reference.root, place.span(of: reference.rootRange)))
            }
        }
    }
}

extension RunbookGrammar {
    /// The verb keys, of which a step has exactly one.
    package var verbs: [String] {
        guard let steps = self.value(of: "steps", in: self.root), let step = self.elements(of: steps) else {
            return []
        }
        return self.choices(in: step)
    }
}
