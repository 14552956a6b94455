// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ProjectFiles
import RunCore
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import SelfhealEngine
import Testing

/// Puts the manual's runbooks, and its fragments of runbooks, through the preflight of `serve` and of `run`.
@Suite struct ManualExampleTests {
    private static let site = Result {
        let path = "Tests/Fixtures/manual_site.yaml"
        let document = YAMLDocument.parse(
            SourceFile(path: path, text: try ManualExample.text(of: path)),
            features: .configuration
        )
        return SelfhealConfiguration.load(document, environment: [:], baseDirectory: "/etc/selfheal")
    }

    @Test func `the examples are found`() throws {
        let all = try ManualExample.all()
        #expect(all.count(where: \.isWhole) > 50 && all.count { !$0.isWhole } > 100)
        #expect(try Self.site.get().diagnostics == [])
    }

    @Test(arguments: try ManualExample.all())
    func `an example can be watched and started`(example: ManualExample) throws {
        let configuration = try #require(try Self.site.get().configuration)
        let file = example.load()
        let renderer = DiagnosticRenderer(files: file.files)
        let plan = ResolvedPlan(try #require(file.plan, "\(renderer.render(file.diagnostics))"), by: configuration).plan
        let watched = RunbookFit.binding(of: plan, requestedBy: "requester", configuration)
        var started = watched
        for parameter in plan.parameters where parameter.defaultValue == nil {
            started.parameters[parameter.name] = Self.value(of: parameter, in: started.inventory)
        }
        #expect(started.refusalToStart == nil)
        for binding in [watched, started] {
            let errors = RunbookFit.mismatches(
                PlanPreview(of: binding),
                of: binding,
                in: file,
                configuration,
                incomplete: []
            )
            .filter { $0.severity == .error }
            #expect(renderer.render(errors) == "")
        }
    }

    private static func value(of parameter: PlanParameter, in inventory: Inventory) -> Fact? {
        let nodes = parameter.candidates(in: inventory).map(\.text)
        return switch parameter.kind {
        case .string:
            [parameter.name == "member" ? "zk1" : "kafka1", "2.0", "3.9.1"].map(Fact.string).first {
                parameter.textProblem(with: $0) == nil
            }
        case .node: nodes.first.map(Fact.string)
        case .list, .nodes: .strings(nodes)
        case .int: .int(1)
        case .bool: .bool(true)
        case .duration: .span(.seconds(1))
        case .choice(let values): values.first.map(Fact.string)
        case .secret: nil
        }
    }
}
