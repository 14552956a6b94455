// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunCore
import RunPlan
import RunReports
import RunVocabulary

/// Merges the rows of a dry run, so that each step of the plan appears once with all its hosts.
struct PreviewRows {
    /// The most different commands that one step shows.
    private static let variantLimit = 20
    /// A longer command is shown only at the first step that has it.
    private static let repetitionLimit = 80

    /// One text of a step, with the hosts that have it.
    private struct Variant {
        let text: String
        /// The text with each loop's variable in place of its element.
        let general: String
        var hosts: [NodeName]
    }

    private struct Merged {
        var item: RunPreview.Item
        /// The texts by their purpose, such as the command and its check.
        var variants: [(purpose: DryRunReport.Row.Purpose, texts: [Variant])] = []
        /// The elements of a loop, or those of the innermost loop around a step.
        var elements: [NodeName] = []
        var seenElements: Set<NodeName> = []
        var pace: String?
        /// The variable of a loop whose title does not name it.
        var variable: String?
        var isConditional = true
        /// Whether it is the heading of the steps that depend on one condition.
        var isSide = false
    }

    private let report: DryRunReport
    private var merged: [Merged] = []
    private var positions: [String: Int] = [:]
    private var shownBlocks: Set<String> = []
    /// The headings of the conditions around the last item.
    private var openSides: [String] = []
    /// The steps on one side of which the run ends, so that the other side is simply the rest of the run.
    private var exits: Set<StepKey> = []

    init(_ report: DryRunReport) {
        self.report = report
    }

    mutating func add(_ row: DryRunReport.Row) {
        var iterations = (self.report.label(of: row.step)?.iterations ?? [])[...]
        var (depth, variables, sides) = (0, [(name: String, element: NodeName)](), [String]())
        let (step, isNew) = (row.step.withoutCleanup.withoutUndo, self.positions[row.step.path] == nil)
        var isConditional = false
        for key in step.enclosing + [step] {
            isConditional = false
            for condition in row.conditions where condition.step.list == key.list && !self.isImplied(condition) {
                guard let title = self.heading(of: condition) else {
                    isConditional = true
                    continue
                }
                sides.append(condition.step.path + condition.text)
                if isNew, !self.openSides.starts(with: sides) {
                    self.merged.append(Merged(item: RunPreview.Item(.group, depth: depth, title: title), isSide: true))
                }
                depth += 1
            }
            guard key != step, let (title, loop) = self.heading(of: key) else { continue }
            let index = self.position(of: key.path + "/", RunPreview.Item(.group, depth: depth, title: title))
            self.merged[index].isConditional = self.merged[index].isConditional && isConditional
            depth = self.merged[index].item.depth + 1
            guard let loop else { continue }
            self.merged[index].pace = loop.computedSerial != nil ? nil : loop.serial.pace
            self.merged[index].variable = title == "For each \(loop.name)" ? nil : "<\(loop.name)>"
            if let element = iterations.popFirst()?.element {
                variables.append((loop.name, NodeName(element)))
                self.note(NodeName(element), at: index)
            }
        }
        self.openSides = isNew ? sides : self.openSides
        if row.purpose == .ending, let last = row.conditions.last {
            self.exits.insert(last.step)
        }
        let words = self.report.label(of: row.step)?.words ?? row.step.stepName.text
        let (title, text) = row.purpose == .ending ? (row.text, "") : (words, row.text)
        let index = self.position(of: row.step.path, RunPreview.Item(row.kind, depth: depth, title: title))
        self.merged[index].item.kind = max(self.merged[index].item.kind, row.kind)
        self.merged[index].isConditional = self.merged[index].isConditional && isConditional
        variables.last.map { self.note($0.element, at: index) }
        for block in row.blocks where self.shownBlocks.insert(block).inserted {
            self.merged[index].item.blocks.append(block.printableLines)
        }
        let general = variables.reduce(text) { $0.replacing($1.element.text, with: "<\($1.name)>") }
        let hosts = row.purpose == .answer ? variables.suffix(1).map(\.element) : row.hosts
        self.add(Variant(text: text, general: general, hosts: hosts), for: row.purpose, at: index)
    }

    private mutating func note(_ element: NodeName, at index: Int) {
        if self.merged[index].seenElements.insert(element).inserted {
            self.merged[index].elements.append(element)
        }
    }

    private mutating func add(_ variant: Variant, for purpose: DryRunReport.Row.Purpose, at index: Int) {
        guard let slot = self.merged[index].variants.firstIndex(where: { $0.purpose == purpose }) else {
            return self.merged[index].variants.append((purpose, [variant]))
        }
        if let same = self.merged[index].variants[slot].texts.lastIndex(where: { $0.text == variant.text }) {
            self.merged[index].variants[slot].texts[same].hosts += variant.hosts
        } else {
            self.merged[index].variants[slot].texts.append(variant)
        }
    }

    private mutating func position(of id: String, _ item: RunPreview.Item) -> Int {
        if let known = self.positions[id] {
            return known
        }
        self.positions[id] = self.merged.count
        self.merged.append(Merged(item: item))
        return self.merged.count - 1
    }

    /// Whether the preview shows a condition already, by a loop's heading or by the place where the run can end.
    private func isImplied(_ condition: OpenCondition) -> Bool {
        condition.kind == .element || self.exits.contains(condition.step)
    }

    /// Returns the heading of the steps that depend on a condition, or `nil` if each is only marked.
    private func heading(of condition: OpenCondition) -> String? {
        let state = self.report.state(of: condition.step)
        switch (condition.kind, state?.title) {
        case (.answer(let holds), let title?) where title.hasSuffix("?"): return "\(title) If \(holds ? "yes" : "no")"
        case (.answer(let holds), let title?): return "\(title) (\(holds ? "if needed" : "otherwise"))"
        case (.answer(let holds), nil): return holds ? "If needed" : "Otherwise"
        case (.outcome(let outcome), _):
            let verb = outcome == .succeeded ? "succeeds" : outcome == .failed ? "fails" : "times out"
            return "If '\(state?.words ?? condition.step.stepName.text)' \(verb)"
        case (.other, _), (.element, _): return nil
        }
    }

    /// Returns the heading of an iteration, a branch, a call or a list that ends a runbook.
    private func heading(of key: StepKey) -> (title: String, loop: ForEachAction?)? {
        guard let label = self.report.label(of: key.withoutTurn) else {
            let titles: [StepName: String] = ["finally": "Finally", "on_failure": "After the failure"]
            return titles[key.stepName].map { ($0, nil) }
        }
        switch label.state.action {
        case .forEach(let loop): return (label.state.title ?? "For each \(loop.name)", loop)
        case .parallel: return (label.state.title.map { "\($0), at the same time" } ?? "At the same time", nil)
        default: return (label.words, nil)
        }
    }

    var items: [RunPreview.Item] {
        var firstTitles: [String: String] = [:]
        let details = self.merged.map { merged in merged.variants.flatMap { Self.lines(of: $0.texts, in: merged) } }
        return self.merged.map { merged in
            var (item, variants) = (merged.item, merged.variants)
            if item.kind == .group {
                let variable = merged.variable.flatMap { name in
                    details.joined().contains { $0.contains(name) } ? name : nil
                }
                let lead = variable.map { "\($0) is " } ?? ""
                let list = merged.elements.isEmpty ? nil : lead + merged.elements.abbreviatedList
                let pace = merged.pace.flatMap { merged.elements.count == 1 || item.title.contains($0) ? nil : $0 }
                let words = [list, pace, merged.isConditional && !merged.isSide ? "if needed" : nil].compactMap {
                    $0
                }.joined(separator: ", ")
                item.title += words.isEmpty ? ":" : " (\(words)):"
            } else if item.kind == .skipped {
                item.title += " (skipped)"
            } else if variants.count == 1, variants[0].purpose == .answer, variants[0].texts.count == 1 {
                item.title = "\(item.title.beforeClause) \(variants.removeFirst().texts[0].text)"
            } else if merged.isConditional {
                item.title += " (if needed)"
            }
            item.title = item.title.printable
            item.details = variants.flatMap { Self.lines(of: $0.texts, in: merged) }.map(\.printable)
            for (index, line) in item.details.enumerated() where line.count > Self.repetitionLimit {
                item.details[index] = firstTitles[line].map { "as in '\($0)'" } ?? line
                firstTitles[line] = firstTitles[line] ?? merged.item.title.printable
            }
            return item
        }
    }

    private static func lines(of texts: [Variant], in merged: Merged) -> [String] {
        var variants = texts
        if texts.count > 1, texts.allSatisfy({ $0.general == texts[0].general }) {
            variants = [Variant(text: texts[0].general, general: "", hosts: texts.flatMap(\.hosts))]
        }
        let lines = variants.prefix(self.variantLimit).compactMap { variant -> String? in
            var seen: Set<NodeName> = []
            let hosts = variant.hosts.filter { seen.insert($0).inserted }
            // The loop's heading names them already.
            let place = hosts.isEmpty || variants.count == 1 && seen == merged.seenElements ? "" : hosts.abbreviatedList
            let parts = [place, variant.text].filter { !$0.isEmpty }
            return parts.isEmpty ? nil : parts.joined(separator: ": ")
        }
        let more = variants.count - self.variantLimit
        return lines + (more > 0 ? ["and \(more.counted("other"))"] : [])
    }
}

extension TargetCount {
    fileprivate var pace: String {
        switch self {
        case .number(1): "one at a time"
        case .percent(100): "all at once"
        default: "\(self.text) at a time"
        }
    }
}
