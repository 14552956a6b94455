// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import Testing

/// Probes are stored with the bytes that the first release wrote.
@Suite struct StoredProbeTests {
    /// The runbook's syntax, and the stored form in which `<…>` abbreviates a template.
    @Test(arguments: [
        ("tcp: { port: main }", #"{"tcp":{"port":"main"}}"#),
        (
            "http: { url: 'http://a', port: main, path: /p }",
            #"{"http":{"_0":{"path":</p>,"port":"main","url":<http://a>}}}"#
        ),
        ("zookeeper: { ask: [srvr] }", #"{"zookeeper":{"ask":["srvr"]}}"#),
        ("kafka: { ask: [lag] }", #"{"kafka":{"ask":["lag"]}}"#),
        ("ssh: { command: [id] }", #"{"ssh":{"command":[<id>]}}"#),
        ("ssh: { command: [id], become: none }", #"{"ssh":{"become":{"none":{}},"command":[<id>]}}"#),
        ("tls: { name: n, port: main, address: 'a:1' }", #"{"tls":{"_0":{"address":<a:1>,"name":<n>,"port":"main"}}}"#),
        ("prometheus: { url: 'http://a', query: up }", #"{"prometheus":{"_0":{"query":<up>,"url":<http://a>}}}"#),
        ("dns: { name: n, server: s }", #"{"dns":{"_0":{"name":<n>,"server":<s>,"type":"A"}}}"#),
        (
            "jmx: { url: 'http://a', port: main, mbean: 'a:b=c', attribute: d, path: e }",
            #"{"jmx":{"_0":{"attribute":<d>,"mbean":<a:b=c>,"path":<e>,"port":"main","url":<http://a>}}}"#
        ),
        ("kubernetes: { namespace: n, pod: p }", #"{"kubernetes":{"_0":{"namespace":<n>,"pod":<p>}}}"#),
        ("kubernetes: { namespace: n, selector: s }", #"{"kubernetes":{"_0":{"namespace":<n>,"selector":<s>}}}"#),
    ])
    func `a probe keeps its stored form`(syntax: String, stored: String) throws {
        let text =
            "{ runbook: a, targets: { all: { role: a } }, steps: [{ id: a, probe: { targets: all, \(syntax) } }] }"
        let action = try plan(of: text).states[0].state.action
        guard case .probe(let step) = action else {
            Issue.record("\(action)")
            return
        }
        let json = try JSONEncoding.encode(step.probe)
        let template = /\{"place":\{"column":\d+,"line":1\},"text":"([^"]*)"\}/
        #expect(json.canonical().text.replacing(template) { "<\($0.1)>" } == stored)
        #expect(try JSONDecoding.decode(ProbeSpecification.self, from: json) == step.probe)
    }

    @Test(arguments: [#"{"gopher":{"_0":{}}}"#, #"{"dns":{"_0":{"type":"A"}}}"#, "{}"])
    func `an unknown kind or a missing argument is refused`(stored: String) throws {
        let json = try JSON(parsing: stored)
        #expect(throws: (any Error).self) { try JSONDecoding.decode(ProbeSpecification.self, from: json) }
    }
}
