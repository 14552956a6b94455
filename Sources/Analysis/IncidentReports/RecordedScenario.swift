// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// Writes the scenario in which a runbook gets the inputs of a recorded run.
struct RecordedScenario {
    /// The length in bytes above which a brief scenario leaves a text out.
    private static let briefTextLimit = 500
    /// The simulated cluster follows each command at once, because the recorded probes decide when a step ends.
    private static let instantDurations = ["start_member", "start_broker", "catch_up", "election", "session"]

    let binding: RunBinding
    let events: [RunEvent]
    let inputs: RecordedInputs
    /// Whether to leave out latencies, headers and long output, which few runbooks read.
    let isBrief: Bool

    /// The keys of the test case, without its name and its expectations.
    var lines: [String] {
        let settings = self.binding.plan.allSettings.map { ($0.setting.name, $0.setting.value.text) }
        let values: JSON = [
            "parameters": .sorted(self.binding.parameters.mapValues(ParameterText.text)),
            "settings": .sorted(Dictionary(settings) { first, _ in first }),
        ]
        var lines = RecordedCluster(binding: self.binding, events: self.events, inputs: self.inputs).lines
            .under("cluster:")
        for member in values.withoutEmptyMembers.members ?? [] {
            lines += (member.value.members ?? []).map(\.yamlLine).under("\(member.name):")
        }
        lines += self.people.under("people:")
        let lists = [
            ("timeline", self.faults), ("probe_results", self.probeResults), ("commands", self.commandResults),
            ("answers", self.responses),
        ]
        for (key, entries) in lists {
            lines += entries.map { "- \($0.flowYAML)" }.under("\(key):")
        }
        let durations = JSON.object(Self.instantDurations.map { JSONMember($0, "1ms") })
        lines += ["durations: \(durations.flowYAML)", "start: { at: 1s }"]
        let length = self.events.last.flatMap { last in self.events.first.map { last.moment.elapsed(since: $0.moment) }
        }
        return lines + ((length ?? .zero) > .minutes(60) ? ["until: 30d"] : [])
    }

    private var people: [String] {
        self.inputs.approvers.sorted { $0.key < $1.key }.map { name, approver in
            var exceptions: [String: String] = [:]
            for gate in self.inputs.gates {
                switch approver.decisions[gate] {
                case nil: exceptions[gate.text] = "never"
                case .denied, .cannotDo: exceptions[gate.text] = "deny"
                case .granted, .done, .retry, .skip, .abort: break
                }
            }
            let person: JSON = [
                "roles": .strings(approver.roles), "after": .string(max(approver.after, Milliseconds(1)).description),
                "at_gates": .sorted(exceptions), "inputs": .sorted(approver.inputs),
                "if_asked": .strings(approver.ifAsked.map(\.rawValue)),
            ]
            return JSONMember(name.text, person.withoutEmptyMembers).yamlLine
        }
    }

    /// Cuts off the nodes to which no command could be sent.
    private var faults: [JSON] {
        let results = Dictionary(grouping: self.inputs.actions) { $0.action.target }
        let cut = results.filter { $0.value.allSatisfy { $0.report?.wasNeverSent == true } }.keys.compactMap { $0 }
        return cut.isEmpty ? [] : [["at": "0s", "cut": .strings(cut.sorted().map(\.text))]]
    }

    /// One entry for each change in a step's results, shared by the targets with the same result.
    private var probeResults: [JSON] {
        var entries: [(entry: JSON, targets: [String])] = []
        var positions: [JSON: Int] = [:]
        for (site, results) in self.inputs.probes {
            let values = results.map { self.fields(of: $0, isObservation: site.isObservation) }
            for (index, value) in values.enumerated() where index == 0 || values[index - 1] != value {
                let entry = JSON.object([
                    JSONMember("step", .string(site.step.text)), JSONMember("attempt", .count(index + 1)),
                    JSONMember(site.isObservation ? "monitors" : "result", value),
                ])
                if positions[entry] == nil {
                    positions[entry] = entries.count
                    entries.append((entry, []))
                }
                entries[positions[entry] ?? 0].targets += site.target.map { [$0.text] } ?? []
            }
        }
        return entries.map { entry, targets in
            var members = (entry.members ?? []).filter { $0 != JSONMember("attempt", .int(1)) }
            if !targets.isEmpty {
                members.insert(JSONMember("on", targets.count == 1 ? .string(targets[0]) : .strings(targets)), at: 1)
            }
            return .object(members)
        }
    }

    private func fields(of facts: [String: Fact], isObservation: Bool) -> JSON {
        let known = isObservation ? ResultTypes.observedFieldNames : ScenarioReader.probeResultFields
        let kept = facts.filter { name, fact in
            known.contains(name) && !(self.isBrief && ["latency", "headers"].contains(name)) && self.keeps(fact.text)
        }
        return .object(
            kept.sorted { $0.key < $1.key }.compactMap { name, fact in
                (try? JSONEncoding.encode(fact)).map { JSONMember(name, $0) }
            }
        )
    }

    private func keeps(_ text: String) -> Bool {
        !self.isBrief || text.utf8.count <= Self.briefTextLimit
    }

    private func output(_ text: String) -> JSON {
        .string(self.keeps(text) ? text : "")
    }

    private var commandResults: [JSON] {
        let commands = self.inputs.actions.filter { $0.action.request == nil && $0.report?.wasNeverSent == false }
        let hasCleanup = self.binding.plan.hasCleanup
        let sites = commands.map {
            ProbeSite(
                step: $0.action.step.scenarioName(inPlanWithCleanup: hasCleanup),
                target: $0.action.target,
                isObservation: false
            )
        }
        let totals = Dictionary(sites.map { ($0, 1) }, uniquingKeysWith: +)
        var attempts: [ProbeSite: Int] = [:]
        return zip(sites, commands).compactMap { site, command -> JSON? in
            attempts[site, default: 0] += 1
            guard let report = command.report else {
                return JSON?.none
            }
            let place: JSON = [
                "step": .string(site.step.text), "on": .optional(site.target?.text),
                "attempt": totals[site] == 1 ? JSON.null : .count(attempts[site] ?? 1),
            ]
            return JSON.object((place.members ?? []) + (self.result(of: report).members ?? [])).withoutEmptyMembers
        }
    }

    private func result(of report: CommandReport) -> JSON {
        let status: Int
        switch report.ending {
        case .exited(let exit): status = exit
        case .signalled: status = 128
        case .timedOut, .stopped, .notSent: return ["hangs": .int(1)]
        case .inDoubt: return ["doubtful": .int(1)]
        }
        return [
            "exit_status": .count(status), "stdout": self.output(report.hidden?.plain ?? report.standardOutput),
            "stderr": self.output(report.standardError),
        ]
    }

    /// The last response to each URL of the `request` steps.
    private var responses: [JSON] {
        var responses: [String: JSON] = [:]
        for (action, report) in self.inputs.actions {
            guard let request = action.request, let report else { continue }
            // A simulated node has its name as its host.
            let url = WebURL(request.url)
            let isOnNode = self.binding.inventory.nodes.contains { url?.hasHost($0.host) == true }
            let place = isOnNode ? url?.target ?? request.url : request.url
            guard case .exited(let status) = report.ending, (100...599).contains(status) else {
                responses[place] = ["http": .string(place), "silent": .bool(true)]
                continue
            }
            let headers = (self.isBrief ? [] : report.headers ?? []).map { line -> (String, String) in
                let name = line.prefix { $0 != ":" }
                return (String(name), String(line.dropFirst(name.count + 2)))
            }
            let response: JSON = [
                "http": .string(place), "status": .count(status),
                "body": self.output(report.hidden?.plain ?? report.standardOutput),
                "headers": .sorted(Dictionary(headers) { "\($0), \($1)" }),
            ]
            responses[place] = response.withoutEmptyMembers
        }
        return responses.sorted { $0.key < $1.key }.map(\.value)
    }
}

extension Action {
    fileprivate var request: Request? {
        if case .request(let request) = self.command { request } else { nil }
    }
}
