// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The values of the template `overview-problem`: a heading, and a row with its buttons for each thing that can be done.
extension Fields {
    private static let cardNodeLimit = 6
    private static let cardRowLimit = 4
    /// The most urgent first.
    private static let problemStates: [(name: String, word: String, tone: String)] = [
        ("needs_operator", "needs an operator", "bad"), ("running", "being healed", "busy"),
        ("pending", "pending", "warn"), ("delayed", "delayed", "held"),
    ]
    private static let runVerbs = [
        "waiting_for_approval": "waits for approval", "waiting_for_answer": "waits for an answer",
        "waiting_for_lock": "waits for a lock", "paused": "is paused", "in_doubt": "has a command in doubt",
        "ended_in_doubt": "has left a command in doubt", "stopped": "was interrupted",
    ]
    private static let endingVerbs = [
        "failed": "failed", "escalated": "stopped for an operator", "cancelled": "was cancelled",
        "not_needed": "was not needed",
    ]

    private struct Row {
        /// The title of a runbook, and the words that follow it.
        var subject: (title: String, verb: String)?
        var run: String?
        var endedAt: Int64?
        var text: String?
        /// The words of an ended run, which describe the time of its end.
        var quote: String?
        var note: String?
        var actions: [Fields] = []
    }

    /// Describes an incident; on the `page` of a node, nothing links to that node.
    init(_ card: IncidentCard, for principal: Principal, onPageOf page: String? = nil) {
        var rows = Self.rows(of: card, for: principal, page)
        let omitted = rows.count - Self.cardRowLimit
        rows = rows.prefix(Self.cardRowLimit) + card.holds.compactMap { Self.row(of: $0, for: principal, page) }
        rows = rows.isEmpty ? [Row()] : rows
        let heading = Self.takeHeading(of: card, from: &rows[0])
        let nodes = card.nodes.union(card.problems.flatMap(\.nodes)).filter { $0 != page }.sorted()
        let isInspected = nodes.count == 1 && page == nil && card.isOutage && rows[0].actions.isEmpty
        if isInspected {
            rows[0].actions.append(Self.link("Inspect \(nodes[0])", Self.address(ofNode: nodes[0])))
        }
        if let paging = card.problems.first(where: { $0.isPaging == true }) {
            let missing = principal.may(.approve, on: nil) ? nil : Permission(.approve, on: paging.resource)
            rows[0].actions.append(
                Self.button("Acknowledge", "problems/\(paging.id)/ack", "acknowledge", lacking: missing, principal)
            )
        }
        let state = Self.problemStates.first { state in card.problems.contains { $0.state == state.name } }
        let badge: Fields = ["word": state?.word, "tone": state?.tone ?? "plain"]
        let links = nodes.prefix(isInspected ? 0 : Self.cardNodeLimit).map { name -> Fields in
            ["name": name, "address": Self.address(ofNode: name)]
        }
        let clusters = Set(card.problems.compactMap(\.cluster) + card.runs.flatMap(\.clusters))
        let start = (card.problems.map(\.since) + card.runs.map(\.createdAt)).min()
        let head: Fields = [
            "heading": Fields.sentence(heading), "cause": card.problems.compactMap(\.cause).first?.printableLines,
            "left": Self.leftNodes(of: card).flatMap { $0 == heading ? nil : $0 },
        ]
        self = [
            "state": card.waitingRuns.first.map { Fields.state($0.state) } ?? badge,
            "rows": rows.enumerated().map { Fields($1, head: $0 == 0 ? head : nil) },
            "omittedRows": omitted > 0 ? omitted : nil, "since": start.map { Fields.time($0) },
            "cluster": clusters.sorted().joined(separator: ", "), "id": card.problems.first?.id ?? card.runs.first?.run,
            "idLabel": card.problems.isEmpty ? "run" : "problem",
            "nodes": links, "moreNodes": nodes.count > Self.cardNodeLimit ? nodes.count - Self.cardNodeLimit : nil,
        ]
    }

    private init(_ row: Row, head: Fields?) {
        self = [
            "head": head, "title": row.subject?.title.printable, "verb": row.subject?.verb, "run": row.run,
            "endedAt": row.endedAt.map { Fields.time($0) }, "text": Fields.sentence(row.text),
            "quote": Fields.sentence(row.quote), "note": row.note?.printableLines, "actions": row.actions,
        ]
    }

    /// Returns the harm, or else the subject of the first row, which then does not repeat it.
    private static func takeHeading(of card: IncidentCard, from row: inout Row) -> String {
        let first = card.problems.first
        if let first, card.isOutage {
            return first.headline ?? first.summary
        }
        if let (title, verb) = row.subject, ["run", "schedule", nil].contains(first?.source) {
            row.subject = nil
            return "“\(title)” \(verb)"
        }
        if let first, first.source == "daemon", let end = first.summary.firstRange(of: ". ") {
            row.text = String(first.summary[end.upperBound...])
            return String(first.summary[..<end.lowerBound])
        }
        let left = first?.source == "run" ? self.leftNodes(of: card) : nil
        return left ?? (first?.source == "schedule" ? first?.title : nil) ?? first?.summary ?? ""
    }

    private static func leftNodes(of card: IncidentCard) -> String? {
        // The heading of an outage already names the nodes that are down.
        let states: [(nodes: [String], words: String)] = [
            (card.isOutage ? [] : card.problems.flatMap { $0.leftDown ?? [] }, "still out of service"),
            (card.problems.flatMap { $0.leftDrained ?? [] }, "still drained"),
            (card.problems.flatMap { $0.returned ?? [] }, "back in service"),
        ]
        let clauses = states.filter { !$0.nodes.isEmpty }.map { state in
            let nodes = Set(state.nodes).sorted()
            return "\(nodes.brief) \(nodes.count == 1 ? "is" : "are") \(state.words)"
        }
        return clauses.isEmpty ? nil : clauses.joined(separator: "; ")
    }

    /// Returns a row for each run, the waiting ones first, and for each other reason that nothing is being done.
    private static func rows(of card: IncidentCard, for principal: Principal, _ page: String?) -> [Row] {
        // A node's page leaves out the work on the other nodes of its incident.
        let elsewhere = card.problems.filter { problem in
            page.map { !problem.nodes.isEmpty && !problem.nodes.contains($0) } == true
        }
        let (hiddenIDs, hiddenRuns) = (Set(elsewhere.map(\.id)), Set(elsewhere.compactMap(\.run)))
        let problems = card.problems.filter { !hiddenIDs.contains($0.id) }
        let owners = Dictionary(problems.compactMap { problem in problem.run.map { ($0, problem) } }) { first, next in
            next.acceptsClosing == true ? next : first
        }
        var rows = card.runs.filter { owners[$0.run] != nil || !hiddenRuns.contains($0.run) }.map { run in
            var row = self.row(of: run, isManual: owners[run.run] == nil)
            row.text = card.pauses[run.run].map { "Reason: \($0)" }
            row.actions += owners[run.run].flatMap { self.closing($0, for: principal) }.map { [$0] } ?? []
            return row
        }
        let attempted = Set(card.problems.filter { $0.runbook != nil }.flatMap(\.nodes))
        let areSeveral = page == nil && card.nodes.count > 1
        var seen = Set(card.runs.map(\.run))
        for problem in problems {
            if let run = problem.run, problem.ending != nil || seen.contains(run) {
                // A declined repair is no news once an operator has tried it.
                let isOvertaken =
                    problem.ending?.isDismissed == true
                    && problems.contains { $0.source == "run" && $0.runbook == problem.runbook && $0.run != run }
                if seen.insert(run).inserted, !isOvertaken {
                    rows.append(self.row(ofEnded: problem, closing: owners[run] ?? problem, areSeveral, for: principal))
                }
            } else if problem.source == "run", problem.leftDrained != nil {
                // The row of its drain has the button.
                continue
            } else if problem.state == "delayed", card.waitingRuns.contains(where: { $0.runbook == problem.runbook }) {
                // The answer to the waiting run comes first.
                continue
            } else if problem.runbook != nil || problem.nodes.isEmpty || !attempted.isSuperset(of: problem.nodes),
                seen.insert(problem.acceptsClosing == true ? problem.id : problem.detail).inserted
            {
                rows.append(self.row(ofUnattended: problem, areSeveral, for: principal))
            }
        }
        return rows
    }

    private static func row(of run: RunEntry, isManual: Bool) -> Row {
        let action =
            switch run.state {
            case "waiting_for_approval": self.link("Review", "runs/\(run.run)/approval", isPrimary: true)
            case "waiting_for_answer": self.link("Answer", "runs/\(run.run)/approval", isPrimary: true)
            case "in_doubt", "ended_in_doubt": self.link("Settle", "runs/\(run.run)", isPrimary: true)
            default: self.link("Open the run", "runs/\(run.run)")
            }
        return Row(
            subject: (run.title, self.runVerbs[run.state] ?? "is running"),
            run: run.run,
            note: isManual ? "Requested by \(run.requestedBy)." : nil,
            actions: [action]
        )
    }

    /// Describes the last run of a problem; `closing` is the problem of the same run that an operator may close.
    private static func row(
        ofEnded problem: ProblemEntry,
        closing: ProblemEntry,
        _ isOneOfSeveral: Bool,
        for principal: Principal
    ) -> Row {
        guard let run = problem.run, let ending = problem.ending else {
            return Row()
        }
        let success = problem.source == "run" ? "succeeded, and needs a follow-up" : "succeeded"
        let dismissed = "was ended by an operator" + (ending.message.map { " (\($0.printableLines))" } ?? "")
        let verb = ending.isDismissed ? dismissed : self.endingVerbs[ending.outcome] ?? success
        var row = Row(subject: (problem.title ?? problem.runbook ?? run, verb), run: run, endedAt: ending.at)
        (row.quote, row.note) = (ending.isDismissed ? nil : ending.message, ending.request)
        if problem.state == "pending" {
            row.text = "The daemon waits to see the recovery."
        } else if problem.source == "trigger" {
            row.text = "It does not start again automatically until its trigger has cleared."
        } else if ending.isRetryable, problem.returned != nil, problem.leftDown == nil, problem.leftDrained == nil {
            row.text = "The run's work is unfinished. Retry it, or close the problem."
        }
        let start =
            ending.isRetryable
            ? self.starting("Retry…", "runs/\(run)/retry", problem, for: principal)
            : self.repair(problem, isOneOfSeveral: isOneOfSeveral, for: principal)
        let open = self.link("Open the run", "runs/\(run)")
        row.actions = [start, open, self.closing(closing, for: principal)].compactMap { $0 }
        return row
    }

    private static func row(ofUnattended problem: ProblemEntry, _ isOneOfSeveral: Bool, for principal: Principal) -> Row
    {
        var row = Row()
        if let title = problem.title, ["trigger", "alert", "webhook"].contains(problem.source) {
            row.subject = (title, problem.state == "pending" ? "is about to start" : "has not started")
        }
        if row.subject == nil || problem.state != "pending" {
            let isName = problem.nodes.contains { problem.detail.hasPrefix($0) }
            row.text = isName ? problem.detail : problem.detail.prefix(1).uppercased() + problem.detail.dropFirst()
        }
        let open = problem.run.map { self.link("Open the run", "runs/\($0)") }
        let runbook = problem.runbookAddress.map { self.link("Open the runbook", $0) }
        let repair = self.repair(problem, isOneOfSeveral: isOneOfSeveral, for: principal)
        row.actions = [repair ?? open ?? runbook, self.closing(problem, for: principal)]
            .compactMap { $0 }
        return row
    }

    /// Returns the row of a hold that an operator can end, or `nil` for that of an unfinished run.
    private static func row(of hold: HoldEntry, for principal: Principal, _ page: String?) -> Row? {
        guard hold.until != nil else {
            return nil
        }
        let isDrain = hold.state == "drained"
        let label = isDrain ? "Mark \(hold.nodes.brief) as returned" : "Release \(hold.nodes.brief)"
        var button = self.button(
            label,
            "maintenance/end",
            "end-maintenance",
            lacking: hold.missingPermission,
            principal
        )
        button["values"] = Fields.pairs(["nodes": hold.nodes.joined(separator: " "), "page": page ?? ""])
        let (names, them) = (hold.nodes.brief, hold.nodes.count == 1 ? "it" : "them")
        let text =
            isDrain
            ? "Return \(names) with a run. If you have done that manually, mark \(them) as returned."
            : "\(hold.run == nil ? "An expired hold" : "A run") has left \(names) down, so an automatic start needs "
                + "approval until you release \(them)."
        return Row(text: text, actions: [button])
    }

    // MARK: Actions

    private static func repair(_ problem: ProblemEntry, isOneOfSeveral: Bool, for principal: Principal) -> Fields? {
        guard let values = problem.repair, let address = problem.runbookAddress else {
            return nil
        }
        let items = values.sorted { $0.key < $1.key }.map { "with.\($0.key.percentEncoded)=\($0.value.percentEncoded)" }
        let query = items.isEmpty ? "" : (problem.cluster == nil ? "?" : "&") + items.joined(separator: "&")
        let label = isOneOfSeveral && problem.nodes.count == 1 ? "Repair \(problem.nodes[0])…" : "Start the repair…"
        return self.starting(label, address + query, problem, for: principal)
    }

    private static func starting(
        _ label: String,
        _ address: String,
        _ problem: ProblemEntry,
        for principal: Principal
    )
        -> Fields
    {
        guard principal.may(.start, on: problem.resource, inEach: problem.cluster.map { [$0] } ?? []) else {
            return self.button(label, address, "start", lacking: Permission(.start, on: problem.resource), principal)
        }
        return self.link(label, address, isPrimary: problem.state == "needs_operator")
    }

    private static func closing(_ problem: ProblemEntry, for principal: Principal) -> Fields? {
        guard problem.acceptsClosing == true else {
            return nil
        }
        let missing = problem.isClosable ? nil : Permission(.cancel, on: problem.resource)
        return self.button("Close", "problems/\(problem.id)/close", "close-problem", lacking: missing, principal)
    }

    private static func link(_ label: String, _ address: String, isPrimary: Bool = false) -> Fields {
        ["label": label, "address": address, "isPrimary": isPrimary, "isLink": true]
    }

    private static func button(
        _ label: String,
        _ address: String,
        _ kind: String,
        lacking permission: Permission?,
        _ principal: Principal
    ) -> Fields {
        var fields = Fields(lacking: permission, for: principal)
        (fields["label"], fields["address"], fields["kind"]) = (label, address, kind)
        (fields["isLink"], fields["values"]) = (false, nil)
        return fields
    }
}

extension ProblemEntry {
    /// The resource on which an action about it needs a permission.
    fileprivate var resource: String { self.runbook ?? Permission.everything }

    fileprivate var runbookAddress: String? {
        self.runbook.map {
            "runbooks/\($0.percentEncoded)" + (self.cluster.map { "?cluster=\($0.percentEncoded)" } ?? "")
        }
    }
}

extension HoldEntry {
    /// The permission that the caller lacks to end it.
    var missingPermission: Permission? {
        self.isEndable ? nil : Permission(.maintain, on: self.runbook ?? "nodes")
    }
}
