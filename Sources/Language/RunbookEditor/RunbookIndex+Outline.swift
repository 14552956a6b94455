// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// Builds the outline, and collects the steps that can jump to each other.
extension RunbookIndex {
    /// The keys whose steps belong to the enclosing list.
    private static let branchKeys = [
        "then", "else", "if_unknown", "if_failed", "if_timed_out", "if_refused", "if_in_doubt",
    ]

    func isGroup(_ node: YAMLNode) -> Bool {
        node["steps"] != nil && self.verb(of: node) == nil
    }

    private func verb(of step: YAMLNode) -> YAMLPair? {
        step.mapping?.first { self.verbs.contains($0.key.text) }
    }

    mutating func stepOutlines(of root: YAMLNode) -> [Outline] {
        var found: [Outline] = []
        let lists = [
            ("parameters", Symbol.Kind.parameter), ("settings", .setting), ("targets", .selection),
            ("define", .expression),
        ]
        for (key, kind) in lists {
            for pair in root[key]?.mapping ?? [] {
                found.append(
                    Outline(name: pair.key.text, detail: key, kind: kind, span: pair.span, nameSpan: pair.key.span)
                )
            }
        }
        let main = self.newList()
        found += self.steps(root["steps"], in: main)
        found += self.branches(of: root, in: main)
        // With 'undo', the steps of 'on_failure' are one level deeper.
        for list in [root["on_failure"], root["finally"], root["on_failure"]?["steps"]] {
            found += self.steps(list, in: self.newList())
        }
        return found
    }

    private mutating func newList() -> Int {
        self.stepLists.append([])
        return self.stepLists.count - 1
    }

    private mutating func steps(_ node: YAMLNode?, in list: Int) -> [Outline] {
        guard node?.alias == nil else {
            return []
        }
        return (node?.sequence ?? []).compactMap { $0.alias == nil ? self.step($0, in: list) : nil }
    }

    private mutating func step(_ node: YAMLNode, in list: Int) -> Outline? {
        let (id, title, verb) = (node["id"]?.scalar, node["title"]?.scalar, self.verb(of: node))
        guard let name = id ?? title ?? verb?.key else {
            return nil
        }
        self.listsByLine[node.span.start.line] = self.listsByLine[node.span.start.line] ?? list
        self.stepLists[list] += id.map { [$0.text] } ?? []
        let isGroup = id == nil && self.isGroup(node)
        var children: [Outline] = []
        if let body = node["steps"] {
            children = self.steps(body, in: isGroup ? list : self.newList())
        }
        if let branches = node["parallel"]?["branches"], branches.alias == nil {
            children += (branches.mapping ?? []).map { self.branch($0, in: self.newList()) }
        }
        children += self.branches(of: node, in: list)
        let word = verb?.key.text ?? ""
        // A step without an id or a title is known by its condition, or by its verb alone.
        let condition = id == nil && title == nil ? verb?.value.scalar?.text : nil
        return Outline(
            name: condition.map { "\(word) \($0.split(whereSeparator: \.isWhitespace).joined(separator: " "))" }
                ?? name.text,
            detail: isGroup ? "phase" : id == nil ? word : title.map { "\(word): \($0.text)" } ?? word,
            kind: isGroup ? nil : .step,
            span: node.span,
            nameSpan: name.span,
            children: children
        )
    }

    private mutating func branches(of node: YAMLNode, in list: Int) -> [Outline] {
        (node.mapping ?? []).filter { Self.branchKeys.contains($0.key.text) && $0.value.sequence != nil }
            .map { self.branch($0, in: list) }
    }

    private mutating func branch(_ pair: YAMLPair, in list: Int) -> Outline {
        Outline(
            name: pair.key.text,
            detail: "branch",
            kind: nil,
            span: pair.span,
            nameSpan: pair.key.span,
            children: self.steps(pair.value, in: list)
        )
    }
}
