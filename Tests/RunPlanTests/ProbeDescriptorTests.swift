// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import Testing

/// The rules that every descriptor must follow.
@Suite struct ProbeDescriptorTests {
    @Test func `names are unique`() {
        #expect(Set(ProbeDescriptor.all.map(\.name)).count == ProbeDescriptor.all.count)
    }

    @Test(arguments: ProbeDescriptor.all)
    func `a result has the common fields, and no field twice`(descriptor: ProbeDescriptor) {
        let names = descriptor.resultType.fields.map(\.name)
        #expect(Set(names).count == names.count)
        #expect(Set(names).isSuperset(of: ["target", "answered", "latency", "problem"] + descriptor.headlineFields))
    }

    @Test(arguments: ProbeDescriptor.generic)
    func `defaults and the subject refer to what the descriptor has`(descriptor: ProbeDescriptor) {
        for argument in descriptor.arguments {
            #expect(!argument.isRequired || argument.defaultValue == nil, "\(argument.name)")
            if case .choice(let choices) = argument.type, let value = argument.defaultValue {
                #expect(choices.contains(value), "\(argument.name)")
            }
        }
        if case .argument(let name) = descriptor.samples.subject {
            #expect(descriptor.arguments.contains { $0.name == name && ($0.isRequired || $0.defaultValue != nil) })
        }
    }

    @Test(arguments: ProbeDescriptor.generic)
    func `samples have the types of the fields`(descriptor: ProbeDescriptor) throws {
        for (name, fact) in descriptor.samples.results.joined() {
            let field = try #require(descriptor.fields.first { $0.name == name }, "\(name)")
            switch (fact, field.type) {
            case (.bool, .bool), (.double, .double), (.span, .duration), (.strings, .list(.string)): break
            case (.moment, .timestamp): break
            case (.int(let number), .int): #expect(field.range.contains(number), "\(name)")
            case (.string(let text), .string): #expect(field.words.isEmpty || field.words.contains(text), "\(name)")
            default: Issue.record("'\(name)' is \(fact), but its type is \(field.type)")
            }
        }
    }

    /// The verifier counts these fields as varied, so a missing value would be a branch that it never tries.
    @Test(arguments: ProbeDescriptor.generic.filter { ![.tls, .prometheus, .dns, .jmx, .kubernetes].contains($0) })
    func `samples have every flag, word and number`(descriptor: ProbeDescriptor) {
        for field in descriptor.fields where field.isScriptable {
            let values = Set(descriptor.samples.results.compactMap { $0[field.name]?.text })
            let needed = field.type == .bool ? ["true", "false"] : field.words
            #expect(values.isSuperset(of: needed), "\(field.name)")
            #expect(!values.isEmpty || field.type != .int && field.type != .double, "\(field.name)")
        }
    }

    @Test(arguments: [Int64(-1), 0])
    func `an expired certificate leaves the health unknown`(days: Int64) throws {
        var facts: [String: Fact] = ["answered": .bool(true), "days_left": .int(days), "problem": .string("")]
        let health = try #require(ProbeDescriptor.tls.health).evaluate(&facts)
        #expect(health == (days < 0 ? nil : Fact.bool(true)))
        #expect((facts["problem"]?.text.contains("has expired") == true) == (days < 0))
    }
}
