// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Parses `assume:`, which bounds a runbook's verification.
extension RunbookParser {
    /// The maximum number of assumed outputs.
    ///
    /// Each is tried for every command whose output is read.
    private static let printLimit = 8

    func assumptions(_ node: YAMLNode) -> AssumptionsSyntax? {
        let help = "write assume: { faults: 1, lies: 1, crashes: 1 }"
        guard let reader = MappingReader(node, what: "'assume'", keys: .assume, sink: self.sink, help: help) else {
            return nil
        }
        var syntax = AssumptionsSyntax()
        syntax.faults = reader.int("faults")
        syntax.lies = reader.int("lies")
        syntax.crashes = reader.int("crashes")
        syntax.cancels = reader.int("cancels")
        if let node = reader.take("approvals") {
            syntax.approvals = self.words(node, "approvals", "at least one value", reader)
        }
        for (selection, node) in reader.named("nodes", "a mapping of selections to numbers") ?? [] {
            if let count = reader.int(node, selection.value, in: reader.table.range(of: "nodes")) {
                syntax.nodes.append((selection, count))
            }
        }
        for (selection, node) in reader.named("begin", "a mapping of selections to initial states") ?? [] {
            let states: [Spanned<NodeInitialState>]? = self.words(node, selection.value, "a list of states", reader)
            if let states {
                syntax.begin.append((selection, states))
            }
        }
        syntax.prints = reader.texts("prints")
        if let texts = syntax.prints, texts.count > Self.printLimit {
            let span = texts[Self.printLimit].span
            self.sink.report(.outOfRange("number of prints", texts.count, 1...Self.printLimit, at: span))
        }
        syntax.quorums = reader.texts("quorums")
        syntax.summarized = reader.texts("summarized")
        syntax.fullStop = reader.texts("full_stop")
        syntax.leftStopped = reader.texts("left_stopped")
        syntax.liveWipes = reader.texts("live_wipes")
        syntax.rollback = reader.texts("rollback")
        syntax.callerNotifies = reader.flag("caller_notifies")
        reader.finish()
        return syntax
    }

    /// A word, or a list of at least one.
    private func words<Word: RawRepresentable & CaseIterable & Sendable>(
        _ node: YAMLNode,
        _ key: String,
        _ needed: String,
        _ reader: MappingReader
    ) -> [Spanned<Word>]? where Word.RawValue == String {
        guard case .sequence(let elements) = node.kind else {
            return reader.word(node, key).map { [$0] }
        }
        guard !elements.isEmpty else {
            self.sink.report(.wrongShape(key, needed: needed, found: node, help: nil))
            return nil
        }
        return elements.compactMap { reader.word($0, key) }
    }
}
