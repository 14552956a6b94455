// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

extension ConfiguredSecrets {
    /// Returns the action with all references replaced by their values, and the values used.
    func reveal(_ act: Action) throws(Missing) -> (act: Action, used: [Secret<String>]) {
        var used: [Secret<String>] = []
        func text(_ text: String) throws(Missing) -> String {
            try self.reveal(text, used: &used)
        }
        func variable(_ variable: Action.Variable) throws(Missing) -> Action.Variable {
            var variable = variable
            variable.value = try text(variable.value)
            for index in variable.pieces.indices {
                if case .literal(let literal) = variable.pieces[index] {
                    variable.pieces[index] = .literal(try text(literal))
                }
            }
            return variable
        }
        var act = act
        act.setting.environment = try act.setting.environment.map(variable)
        act.setting.input = try act.setting.input.map(variable)
        act.setting.directory = try act.setting.directory.map(text)
        switch act.command {
        case .arguments(let words): act.command = .arguments(try words.map(text))
        case .script(let script, let environment):
            act.command = .script(text: script, environment: try environment.map(variable))
        case .request(var request):
            request.url = try text(request.url)
            request.headers = try request.headers.map(variable)
            request.body = try request.body.map(variable)
            act.command = .request(request)
        }
        act.holdsSecrets = act.holdsSecrets || !used.isEmpty
        return (act, used)
    }
}

// Output can flow into a later step, where a reference in it would be resolved. So references in output are disarmed.
extension ConfiguredSecrets {
    static func withoutReferences(_ report: CommandReport) -> CommandReport {
        var report = report
        report.standardOutput = self.withoutReferences(report.standardOutput)
        report.standardError = self.withoutReferences(report.standardError)
        return report
    }

    static func withoutReferences(_ report: ProbeReport) -> ProbeReport {
        let facts = report.facts.mapValues { fact -> Fact in
            switch fact {
            case .string(let text): .string(self.withoutReferences(text))
            case .strings(let texts): .strings(texts.map { self.withoutReferences($0) })
            case .samples(let samples):
                .samples(
                    samples.map {
                        Fact.Sample(labels: $0.labels.mapValues { self.withoutReferences($0) }, value: $0.value)
                    }
                )
            case .unknown, .bool, .int, .span, .double, .moment: fact
            }
        }
        return ProbeReport(target: report.target, facts: facts)
    }

    private static func withoutReferences(_ text: String) -> String {
        var bytes = Array(text.utf8)
        let prefix = Array(self.referencePrefix.utf8)
        // JSON can spell a reference with `\u` escapes, which `result.json` would decode.
        if bytes.contains(UInt8(ascii: "\\")), let plain = try? JSON(parsing: bytes).bytes, plain.contains(prefix) {
            bytes = plain
        }
        guard bytes.contains(UInt8(ascii: "<")), bytes.contains(prefix) else {
            return text
        }
        return String(decoding: bytes.replacing(prefix, with: Array("<secret ".utf8)), as: UTF8.self)
    }
}
