// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Renders a plan as a Mermaid flowchart.
///
/// Gates are hexagons, actions have a double border, and loops are boxes around their steps.
package struct MermaidDrawing {
    private var lines: [String] = ["flowchart TD"]

    package init(of drawing: PlanDrawing) {
        self.draw(drawing.main.withPhases, indent: 1)
        for box in drawing.others {
            self.drawFramed(box.withPhases, indent: 1)
        }
        for arrow in drawing.arrows {
            self.draw(arrow)
        }
        self.lines.append("  classDef act stroke-width:3px")
        self.lines.append("  classDef gate stroke-dasharray:4")
    }

    package var text: String {
        self.lines.joined(separator: "\n")
    }

    private mutating func drawFramed(_ box: PlanDrawing.Box, indent: Int) {
        let pad = String(repeating: "  ", count: indent)
        self.lines.append("\(pad)subgraph \(Self.id(box.id)) [\"\(Self.escaped(box.title))\"]")
        self.draw(box, indent: indent + 1)
        self.lines.append("\(pad)end")
    }

    private mutating func draw(_ box: PlanDrawing.Box, indent: Int) {
        let pad = String(repeating: "  ", count: indent)
        for node in box.nodes {
            self.lines.append(pad + Self.node(node))
        }
        for inner in box.boxes {
            self.drawFramed(inner, indent: indent)
        }
    }

    private mutating func draw(_ arrow: PlanDrawing.Arrow) {
        let label = arrow.label.isEmpty ? "" : "|\"\(Self.escaped(arrow.label))\"|"
        let line =
            switch arrow.kind {
            case .forward: "-->"
            case .failure, .inside, .back: "-.->"
            }
        self.lines.append("  \(Self.id(arrow.from)) \(line)\(label) \(Self.id(arrow.to))")
    }

    /// Mermaid keywords, which cannot be used as node names.
    private static let reserved: Set<String> = [
        "call", "class", "click", "default", "direction", "end", "flowchart", "graph", "href", "style", "subgraph",
    ]

    private static func id(_ name: String) -> String {
        self.reserved.contains(name) ? "\(name)_" : name
    }

    private static func node(_ node: PlanDrawing.Node) -> String {
        let id = Self.id(node.id)
        func label(_ word: String) -> String {
            let title = Self.escaped(node.title ?? node.name)
            let small = ([word] + node.remarks).map(Self.escaped).joined(separator: "<br/>")
            return "\"\(title)<br/><small>\(small)</small>\""
        }
        switch node.kind {
        case .probeStep(let verb), .plain(let verb): return "\(id)[\(label(verb))]"
        case .act(let effect): return "\(id)[[\(label("run: \(effect.rawValue)"))]]:::act"
        case .manualStep: return "\(id)[/\(label("confirm"))/]:::gate"
        case .gate(let needed): return "\(id){{\(label("approve: \(needed)"))}}:::gate"
        case .choice(let verb): return "\(id){\(label(verb))}"
        case .escalation: return "\(id)([\"\(node.name)\"])"
        case .loop(let elements): return "\(id)[/\(label("for_each \(elements)"))/]"
        case .call(let runbook, let effects):
            let words =
                "call \(runbook)\(effects.isEmpty ? "" : ": \(effects.map(\.rawValue).joined(separator: ", "))")"
            return effects.isEmpty ? "\(id)[\(label(words))]" : "\(id)[[\(label(words))]]:::act"
        case .notify: return "\(id)[\(label("notify"))]"
        case .end(let outcome): return "\(id)([\"\(outcome.rawValue)\"])"
        }
    }

    private static func escaped(_ text: String) -> String {
        text.replacing("\"", with: "#quot;").replacing("<", with: "&lt;").replacing(">", with: "&gt;")
    }
}
