// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// Checks scripted answers against a runbook.
///
/// An answer that no probe requests is probably a typo.
extension Scenario.Answer {
    /// Returns the answers that no probe of the plan can request, each with the probes that the plan does send.
    static func unexpectedOnes(among answers: [Self], to plan: Plan) -> [(answer: Self, asked: [String])] {
        let probes = plan.states.flatMap(\.state.action.probes)
        // The engine assesses a Kafka cluster before it starts one of its servers.
        let startsServer =
            plan.states.contains { $0.state.action.acting?.effect == .starts }
            && plan.allSelections.contains {
                [RoleTraits.kafkaBroker, .kraftController, .zookeeper].map(\.name).contains($0.role)
            }
        let sent = probes + (startsServer ? [.kafka(ask: [.assessment])] : [])
        return answers.compactMap { answer in
            sent.contains(where: answer.question.mayFit) ? nil : (answer, Self.texts(of: probes))
        }
    }

    private static func texts(of probes: [ProbeSpecification]) -> [String] {
        var texts: [String] = []
        for text in probes.compactMap(\.askedText) where !texts.contains(text) {
            texts.append(text)
        }
        return texts
    }
}

extension Scenario.Answer.Question {
    /// Whether the probe can match this answer for some values of its expressions.
    func mayFit(_ probe: ProbeSpecification) -> Bool {
        switch (self, probe) {
        case (.ssh(let words), .ssh(let command, _)):
            Self.mayBeBeginning(words, of: command)
        case (.http(let place), .http(let question)):
            (question.url ?? question.path).map { Self.mayBePlace(place, of: $0) } ?? (place == "/")
        case (.kafka, .kafka): true
        case (.generic(let descriptor, _), .kafka(let asked)):
            asked.contains(.assessment) && [.service, .kafkaStorage, .kraftLog].contains(descriptor)
        case (.generic(let descriptor, let subject), .generic(let call)):
            descriptor == call.descriptor && (call.knownSubject ?? subject) == subject
        default: false
        }
    }
}

extension Scenario.Answer.Question {
    /// Whether a command can begin with `words`; any words can follow from `${{ ...list }}` on.
    private static func mayBeBeginning(_ words: [String], of command: [Template]) -> Bool {
        let known = command.prefix { $0.cel.spreadList == nil }.enumerated().map { $1.knownWord(isProgram: $0 == 0) }
        let open = [String?](repeating: nil, count: known.count < command.count ? words.count : 0)
        return Self.isBeginning(words, of: known + open)
    }

    /// Whether a URL template can match `place`.
    ///
    /// Only the end of a computed URL may be known.
    private static func mayBePlace(_ place: String, of address: Template) -> Bool {
        if let known = address.cel.soleLiteral {
            return self.isPlace(place, of: known)
        }
        guard case .literal(let end) = address.cel.parts.last else {
            return true
        }
        return place.hasSuffix(end) || end.hasSuffix(place)
    }
}

extension ProbeCall<Template> {
    /// The subject, unless it depends on an expression.
    fileprivate var knownSubject: String? {
        if case .argument(let name) = self.descriptor.samples.subject {
            return self.texts[name]?.cel.soleLiteral ?? self.literals[name]
        }
        return self.mapTexts { $0.cel.soleLiteral }?.subject
    }
}

extension PlanAction {
    /// The step's probes, including that of its `verify`.
    ///
    /// A request counts as a probe of its URL.
    package var probes: [ProbeSpecification] {
        let verified = [self.acting?.verify?.probe].compactMap { $0 }
        switch self {
        case .probe(let action): return [action.probe]
        case .wait(let action): return [action.probe]
        case .run: return verified
        case .request(let action): return [.http(HTTPProbeSpec(url: action.url, port: nil, path: nil))] + verified
        case .approve, .confirm, .notify, .choose, .parallel, .forEach, .call, .set, .pause, .finish: return []
        }
    }
}

extension ProbeSpecification {
    /// The probe in the syntax of a scenario's answer, if it is known statically.
    fileprivate var askedText: String? {
        switch self {
        case .ssh(let command, _):
            Scenario.Answer.Question.named(command.map { $0.knownWord(isProgram: true) }).first?.map { program in
                "ssh: \(program.split(separator: "/").last.map { String($0) } ?? program)"
            }
        case .http(let question): "http: \((question.url ?? question.path)?.text ?? "/")"
        case .kafka: "kafka"
        case .generic(let call): call.mapTexts { $0.text }.map { "\($0.descriptor.name): \($0.subject)" }
        case .tcp, .zookeeper: nil
        }
    }
}

extension Template {
    /// Returns the word if it is known statically.
    ///
    /// For a program, only the part after its directory must be known.
    fileprivate func knownWord(isProgram: Bool) -> String? {
        if let literal = self.cel.soleLiteral {
            return literal
        }
        guard isProgram, case .literal(let tail) = self.cel.parts.last, let slash = tail.lastIndex(of: "/") else {
            return nil
        }
        return String(tail[slash...])
    }
}
