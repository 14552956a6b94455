// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import Testing

@Suite struct SchemaTests {
    @Test func `every runbook that is shipped is valid by its schema`() throws {
        let schema = try Schema("runbook")
        let files = try ["runbooks", "examples", "examples/incidents"].flatMap {
            try Repository.files(in: $0)
        }
        let runbooks = try files.compactMap { file in
            try Repository.yaml(file).root.flatMap { $0["runbook"] == nil ? nil : (file, $0) }
        }
        #expect(runbooks.count > 2)
        for (file, root) in runbooks {
            #expect(try schema.problems(with: JSON(root)) == [], "\(file)")
        }
    }

    @Test func `the configuration that is shipped is valid by its schema`() throws {
        let root = try #require(try Repository.yaml("examples/selfheal.yaml").root)
        #expect(try Schema("selfheal").problems(with: JSON(root)) == [])
    }

    // An editor underlines exactly what the checker rejects. The cases are mistakes of every kind in otherwise valid
    // files.
    @Test(arguments: [
        "title: a runbook without a name or steps",
        "{ runbook: a, steps: [] }",
        "{ runbook: A B, steps: [{ id: a, pause: 1s }] }",
        "{ runbook: a, steps: [{ title: a }] }",
        "{ runbook: a, steps: [{ id: a }] }",
        "{ runbook: a, steps: [{ id: a, pause: 1s, title: [x] }] }",
        "{ runbook: a, steps: [{ id: a, puase: 1s }] }",
        "{ runbook: a, steps: [{ id: a, pause: 1s, timeout: 30 }] }",
        "{ runbook: a, steps: [{ id: a, pause: 1s, max_visits: 0 }] }",
        "{ runbook: a, steps: [{ id: a, pause: 1s, set: { b: '1' } }] }",
        "{ runbook: a, steps: [{ id: a, pause: 1s, retry: { backoff: fixed } }] }",
        "{ runbook: a, steps: [{ id: a, finish: { outcome: done } }] }",
        "{ runbook: a, steps: [{ id: a, for_each: { as: n, in: x } }] }",
        "{ runbook: a, steps: [{ id: a, choose: [{ when: x }] }] }",
        "{ runbook: a, steps: [{ id: a, choose: [{ otherwise: a, next: a }] }] }",
        "{ runbook: a, steps: [{ id: a, probe: { targets: t } }] }",
        "{ runbook: a, steps: [{ id: a, run: { targets: t } }] }",
        "{ runbook: a, steps: [{ id: a, run: { targets: t, service: s } }] }",
        "{ runbook: a, steps: [{ id: a, run: { targets: t, do: start } }] }",
        "{ runbook: a, steps: [{ id: a, run: { targets: t, command: ls } }] }",
        "{ runbook: a, steps: [{ id: a, run: { targets: t, command: [ls], script: ls } }] }",
        "{ runbook: a, steps: [{ id: a, notify: { message: m } }] }",
        "{ runbook: a, steps: [{ id: a, request: { method: GET } }] }",
        "{ runbook: a, steps: [{ id: a, parallel: { branches: { b: [] } } }] }",
        "{ runbook: a, steps: [{ id: a, parallel: { join: most, branches: { b: [{ id: c, pause: 1s }] } } }] }",
        "{ runbook: a, steps: [{ id: a, call: { with: { b: c } } }] }",
        "{ runbook: a, steps: [{ id: a, pause: 1s, undo: { pause: 1s } }] }",
        "{ runbook: a, steps: [{ id: a, pause: 1s }], on_failure: {} }",
        "{ runbook: a, steps: [{ id: a, pause: 1s }], on_failure: { undo: yes, steps: [{ id: b, pause: 1s }] } }",
        "{ runbook: a, steps: [{ id: a, pause: 1s }], properties: [{ never: { step: a } }] }",
        "{ runbook: a, steps: [{ id: a, pause: 1s }], properties: [{ often: { step: a } }] }",
        "{ runbook: a, steps: [{ id: a, pause: 1s }], triggers: [{ for: 1s }] }",
        "{ runbook: a, steps: [{ id: a, pause: 1s }], triggers: [{ condition: c, limit: twice }] }",
        "{ runbook: a, steps: [{ id: a, pause: 1s }], parameters: { p: { default: 1 } } }",
        "{ runbook: a, steps: [{ id: a, pause: 1s }], settings: { s: { type: int } } }",
        "{ runbook: a, steps: [{ id: a, pause: 1s }], settings: { s: { type: secret, default: a } } }",
    ])
    func `the parser refuses the runbooks that the schema refuses`(text: String) throws {
        let document = YAMLDocument.parse(SourceFile(path: "runbook.yaml", text: text))
        let root = try #require(document.root)
        #expect(!(try Schema("runbook").problems(with: JSON(root)).isEmpty))
        #expect(RunbookParser.parse(root).diagnostics.hasErrors)
    }

    // An editor without the language server still flags the most commonly forgotten keys.
    @Test(arguments: [
        "wait: { targets: t, tcp: { port: 1 }, until: result.open }", "choose: [{ when: 'true', next: b }]",
        "run: { targets: t, command: [ls] }", "run: { local: true, script: ls }",
    ])
    func `the schema and the checker require the same keys in a step`(verb: String) throws {
        let text = """
            runbook: a
            targets: { t: { role: r } }
            steps: [{ id: a, \(verb) }, { id: b, pause: 1s }]

            """
        let checked = CheckedRunbook(path: "runbook.yaml", text: text)
        #expect(checked.diagnostics.hasErrors)
        #expect(!(try Schema("runbook").problems(with: JSON(try #require(checked.root))).isEmpty))
    }

    @Test(arguments: [
        "people: []",
        "cluster: { nodes: [{ name: a }] }",
        "cluster: { nodes: [{ host: a, port: 65536 }] }",
        "cluster: { nodes: [{ host: a, name: a b }] }",
        "cluster: { nodes: [{ host: a, datacentre: b }] }",
        "{ cluster: { nodes: [{ host: a }] }, services: { a: systemd } }",
        "{ cluster: { nodes: [{ host: a }] }, services: { a: { start: [] } } }",
        "{ cluster: { nodes: [{ host: a }] }, people: [{ roles: [sre] }] }",
        "{ cluster: { nodes: [{ host: a }] }, store: { folder: [] } }",
        "{ cluster: { nodes: [{ host: a }] }, settings: { Settle: 2m } }",
        "{ cluster: { nodes: [{ host: a }] }, settings: { settle: { a: b } } }",
        "{ cluster: { nodes: [{ host: a }] }, clusters: { dr: { place: west } } }",
        "{ cluster: { nodes: [{ host: a }] }, security: { speak_for_others: 'yes' } }",
        "{ cluster: { nodes: [{ host: a }] }, notifications: { channels: { a: { kind: pager } } } }",
        "{ cluster: { nodes: [{ host: a }] }, notifications: { channels: { a: { kind: slack } } } }",
        "{ cluster: { nodes: [{ host: a }] }, notifications: { channels: { a: { kind: console, path: b } } } }",
        "{ cluster: { nodes: [{ host: a }] }, notifications: { smtp: { host: a, from: a@b, tls: maybe, to: [a@b] } } }",
        "{ cluster: { nodes: [{ host: a }] }, notifications: { smtp: { host: a, to: a@b } } }",
    ])
    func `the loader refuses the configurations that the schema refuses`(text: String) throws {
        let document = YAMLDocument.parse(SourceFile(path: "selfheal.yaml", text: text), features: .configuration)
        let root = try #require(document.root)
        #expect(!(try Schema("selfheal").problems(with: JSON(root)).isEmpty))
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: "/etc")
        #expect(loaded.configuration == nil)
    }
}
