// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunCore
package import RunPlan
import RunVocabulary

extension PlanPreview.Step {
    /// The line that names the step, its effect and its time limit.
    package var heading: String {
        let effect: String
        switch self.state.action {
        case .run, .request:
            let kind = self.state.action.acting?.effect ?? .changes
            let guessed = self.state.action.guess.map {
                "\($0.otherwise.rawValue) (\(kind.rawValue) if it reaches a node)"
            }
            effect = kind.isMutating ? "  CHANGES: \(guessed ?? kind.rawValue)" : "  reads"
        case .probe, .wait: effect = "  reads"
        case .call(let action): effect = "  of \(action.runbook)"
        case .parallel(let action):
            let needed = action.join.needed(of: action.branches.count)
            effect = "  \(needed) of \(action.branches.map(\.name).joined(separator: ", "))"
        case .approve, .confirm, .notify, .choose, .forEach, .set, .pause, .finish: effect = ""
        }
        let bound = self.worst == PlanPreview.endless ? "  no time limit" : "  at most \(self.worst)"
        let time = self.worst == .zero ? "" : bound
        let place = "\(self.state.action.verb), line \(self.state.place.line)"
        guard let title = self.state.shownTitle else {
            return "\(self.state.step) (\(place))\(effect)\(time)"
        }
        return "\(title) (\(self.state.origin == nil ? "\(self.state.step), " : "")\(place))\(effect)\(time)"
    }

    /// Describes the targets and commands; conditions are shortened to `room` characters, but commands never are.
    package func details(room: Int) -> [String] {
        var lines: [String] = []
        if self.isUndo {
            lines.append("undo    runs if the run fails and is rolled back")
        }
        if self.isCleanup {
            lines.append("cleanup runs when the step's list is left, if the step took effect")
        }
        if let when = self.state.when {
            lines.append("when    \(when.oneLine.shortened(to: room))")
        }
        switch self.targets {
        case .nodes(let nodes):
            if self.commands.isEmpty {
                lines.append(
                    "on      \(nodes.isEmpty ? "no node: refused" : nodes.map(\.text).joined(separator: ", "))"
                )
            }
        case .computed(let expression, let most, _):
            lines.append("on      \(expression.shortened(to: room)), at most \(most.counted("node"))")
            for command in self.possible {
                let who = command.setting.toolSite.machine(for: command.targets.map(\.text).joined(separator: ", "))
                lines.append("send    \(who), if selected: \(command.command.line(with: command.setting))")
            }
        case nil:
            if case .forEach(let loop) = self.state.action {
                let count = self.elements.map { $0 == 1 ? "1 element" : "\($0) elements" } ?? "number known at run time"
                lines.append("for     \(loop.elements.oneLine.shortened(to: room)): \(count)")
            }
        }
        for command in self.commands {
            lines.append(
                "send    \(command.setting.toolSite.machine(for: command.target?.text)): \(command.command.line(with: command.setting))"
            )
        }
        if case .run(let action) = self.state.action, case .script(let text, _) = action.command,
            let script = action.file == nil ? text : self.content ?? action.input?.text
        {
            func quoted(_ text: String) -> [String] {
                let body = text.dropLast(text.hasSuffix("\n") ? 1 : 0)
                return body.split(separator: "\n", omittingEmptySubsequences: false).map { "        | \($0)" }
            }
            lines += quoted(script)
            lines += (action.scriptFile?.neighbours ?? []).flatMap { ["file    \($0.path)"] + quoted($0.text) }
        }
        if let words = self.probeCommand {
            let verb = self.state.action.acting == nil ? "probe " : "verify"
            let user =
                if case .user(let become)? = self.state.action.probe?.become { " (as user \(become.user))" } else { "" }
            lines.append("\(verb)  ssh: \(ShellWords.join(words))\(user)")
        }
        lines += self.probeSites.map { "runs on \($0)" }
        lines += self.refusal.map { ["refused \($0)"] } ?? []
        if case .run(let action) = self.state.action, let expected = action.expected {
            let statuses = expected.map { $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound) to \($0.upperBound)" }
            lines.append("success exit status \(statuses.joined(separator: ", "))")
        }
        if case .forEach(let loop) = self.state.action, self.refusal == nil {
            lines += loop.computedSerial.map { ["serial  \(self.serial?.text ?? "'\($0.text)'") at once"] } ?? []
            lines += loop.keepsGoing == true ? ["loop    tries every element, and then fails if any has failed"] : []
        }
        if let batch = self.batch, (self.targets?.most ?? 0) > 1 {
            let alone = self.state.require == nil || batch.size == .number(1) && batch.computedSize == nil
            lines.append("batch   \(batch.summary)\(alone ? "" : "; one at a time, because of 'require'")")
        }
        if let require = self.state.require {
            lines.append("only if \(require.oneLine.shortened(to: room))")
        }
        if let action = self.state.action.gate {
            let what =
                if case .approve = self.state.action { action.needed.counted("approval") } else { "a confirmation" }
            lines.append(
                "needs   \(what) from \(action.from.text); \(action.onTimeout.rawValue) "
                    + "after \(action.timeout) without an answer"
            )
            if !action.channels.isEmpty {
                lines.append("notify  \(action.channels.joined(separator: ", "))")
            }
            for input in action.inputs ?? [] {
                lines.append("asks    \(input.valuesFrom.map { "\(input.name): one of \($0.text)" } ?? input.line)")
            }
        }
        if case .notify(let action) = self.state.action {
            lines.append("notify  \(action.channels.joined(separator: ", "))")
        }
        return lines.map(\.maskingCredentialsInCode)
    }

    /// The places where a probe with `uses` runs, each with its targets.
    package var probeSites: [String] {
        let sites = self.state.action.acting == nil ? self.toolSites : [:]
        return Dictionary(grouping: sites.keys.sorted()) { sites[$0] }.map { site, targets in
            let become = self.state.action.probe?.become == nil ? site?.become : nil
            let details = [become.map { "as user \($0.user)" }, site?.summary].compactMap { $0 }
            return "\(site.machine(for: targets.abbreviatedList)): \(details.joined(separator: ", "))"
        }.sorted()
    }

    /// The content of a file, if it is the same on all targets.
    private var content: String? {
        let texts = Set((self.commands.map(\.setting) + self.possible.map(\.setting)).map(\.input?.value))
        return texts.count == 1 ? texts.first ?? nil : nil
    }

    /// Describes the step's routes, except those to the next step.
    package func routes(in plan: Plan, room: Int) -> [String] {
        func name(_ destination: Destination) -> String {
            switch destination {
            case .state(let index) where plan[self.region].states[index].origin == .implied: "the run escalates"
            case .state(let index):
                plan[self.region].states[index].shownTitle ?? plan[self.region].states[index].step.text
            case .end: "the end"
            case .fail: "the run fails"
            }
        }
        var lines: [String] = []
        if case .choose(let action) = self.state.action, let check = self.state.check {
            // The heading of an untitled check has its condition, if that is short.
            if check.condition.quotation == nil || self.state.shownTitle == self.state.title {
                lines.append("check   \(check.condition.oneLine.shortened(to: room))")
            }
            let exits = [
                ("yes", action.branches[0].next), ("no", action.otherwise), ("unknown", action.ifUnknown ?? .fail),
            ]
            lines += exits.map { answer, destination in
                let rollsBack = answer == "no" && action.rollsBack == true
                return
                    "->      \(name(destination))\(rollsBack ? ", or undoes its changes and fails" : "")  if \(answer)"
            }
        } else if case .choose(let action) = self.state.action {
            lines += action.branches.map {
                "->      \(name($0.next))  if \($0.when.oneLine.shortened(to: room))"
            }
            lines.append("->      \(name(action.otherwise))  otherwise")
            if let unknown = action.ifUnknown {
                lines.append("->      \(name(unknown))  if a condition is unknown")
            }
        }
        let routes = self.state.routes
        let others = [
            ("refused", routes.refused), ("timed out", routes.timedOut), ("failed", routes.failed),
            ("in doubt", routes.inDoubt ?? .fail),
        ].filter { $0.1 != .fail && $0.1 != routes.succeeded }
        var shown: [Destination] = []
        for (_, destination) in others where !shown.contains(destination) {
            shown.append(destination)
            let causes = others.filter { $0.1 == destination }.map(\.0).joined(separator: ", ")
            lines.append("->      \(name(destination))  if \(causes)")
        }
        for ask in self.state.asks ?? [] {
            let maySkip = self.state.obstacleToSkipping == nil && ask.outcomes != [.refused]
            let causes = ask.outcomes.map { $0.rawValue.replacing("_", with: " ") }.joined(separator: ", ")
            lines.append(
                "->      ask \(ask.from.text) to retry (at most \(ask.retries))\(maySkip ? ", skip" : "") or abort "
                    + "within \(ask.timeout)  if \(causes)"
            )
        }
        return lines
    }
}

extension PlanPreview {
    /// The steps that the author wrote, each with the heading of the phase that it begins.
    package var outline: [(phase: String?, step: Step)] {
        var current: [RegionID: [String]] = [:]
        return self.steps.filter { $0.state.origin != .implied }.map { step in
            let phases = step.state.phases ?? []
            let isNew = !(current.updateValue(phases, forKey: step.region) ?? []).starts(with: phases)
            return (isNew ? phases.joined(separator: " › ") : nil, step)
        }
    }
}

extension Action.Command {
    package func line(with setting: Action.Setting) -> String {
        setting.file?.line(with: setting) ?? self.headline
            + (setting.details.isEmpty ? "" : "  (\(setting.details.joined(separator: ", ")))")
    }
}
