// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests how values are inserted into the URL of a request or a probe.
@Suite struct URLValueTests {
    /// Starts a run in which the parameter `v` and the setting `s` both have the value.
    private func start(_ step: String, _ value: String) throws -> Transcript {
        let text = """
            runbook: a
            parameters: { v: { type: string } }
            settings: { s: { type: string, default: '\(value)' } }
            targets: { ensemble: { role: zookeeper } }
            steps:
              - { id: keep, set: { kept: settings.s } }
              - { id: a, \(step) }
            """
        var run = try Transcript(text.replacing("$V", with: "${{ parameters.v }}"), parameters: ["v": .string(value)])
        try run.start()
        return run
    }

    @Test(arguments: [
        ("http://h/x?a=$V&dry=1", "INC#42", "http://h/x?a=INC%2342&dry=1"),
        ("http://h/x?a=$V", "b&dry=0 +é 5%", "http://h/x?a=b%26dry=0%20%2B%C3%A9%205%25"),
        ("http://h/x?a=$V", "b%20c+d", "http://h/x?a=b%2520c%2Bd"),
        ("http://h/x?a=${{ settings.s }}", "b%20c+d", "http://h/x?a=b%20c+d"),
        ("http://h/x?$V", "a=b%20c", "http://h/x?a=b%20c"),
        ("http://h/x?a=$V", "b%20c&d=e", "http://h/x?a=b%2520c%26d=e"),
        ("http://h/x?$V", "a=1&b=2", "http://h/x?a=1&b=2"),
        ("http://h/x?$V=1", "a=1&b", "http://h/x?a%3D1%26b=1"),
        ("http://h/topics/$V/delete", "a/b?c#d", "http://h/topics/a%2Fb%3Fc%23d/delete"),
        ("http://h/topics/$V", "a%2Fb", "http://h/topics/a%252Fb"),
        ("http://h/topics/${{ settings.s }}", "a%2Fb", "http://h/topics/a%2Fb"),
        ("http://h/topics/${{ settings.s }}", "5% a", "http://h/topics/5%25%20a"),
        ("http://h/$V", "topics/a%2Fb", "http://h/topics/a%2Fb"),
        ("http://h/kv/${{ settings.s }}", "", "http://h/kv/"), ("http://h/x$V?a=$V", "", "http://h/x?a="),
        ("http://h/$V", "api/status", "http://h/api/status"),
        ("http://ada:$V@h/", "p@ss/w", "http://ada:p%40ss%2Fw@h/"),
        ("http://$V/x", "h:8080/api", "http://h:8080/api/x"),
        ("http://$V:80/x", "::1", "http://[::1]:80/x"),
        ("$V/x?a=1", "https://h:1/api", "https://h:1/api/x?a=1"),
        ("$V", "https://h/x?a=1&b=%20", "https://h/x?a=1&b=%20"),
        ("http://h$V", "/jobs/?page=2", "http://h/jobs/?page=2"),
        ("http://h/kv/${{ settings.s }}/?recurse", "a/b", "http://h/kv/a/b/?recurse"),
        ("http://h/kv/${{ kept }}/?recurse", "a/b", "http://h/kv/a/b/?recurse"),
        ("http://h/x?a=${{ settings.s }}&b=1", "1&2", "http://h/x?a=1%262&b=1"),
        ("http://h/x?a=1${{ parameters.v == '' ? '' : '&b=' + parameters.v }}", "c&d", "http://h/x?a=1&b=c%26d"),
        ("${{ 'http://h/x?a=' + parameters.v }}", "#", "http://h/x?a=%23"),
    ])
    func `a value stays one value`(url: String, value: String, sent: String) throws {
        let run = try self.start("request: { url: \"\(url)\" }", value)
        #expect(run.acts.map(\.summary) == ["GET \(sent)"])
    }

    @Test(arguments: [
        ("http://h/topics/$V/delete", "..", "another path"), ("http://h/$V", "%2e%2E", "another path"),
        ("http://h/$V", "a/../b", "another path"), ("http://h/topics/$V", "", "another path"),
        ("$V/x?dry=1", "http://h/#", "cut off"),
        ("http://$V/x", "h/y?", "cut off"), ("http://h/x?a=1$V", "&dry=1", "more of the query"),
        ("http://h/x$V", "?dry=1", "more of the query"),
    ])
    func `a value that would change the rest is refused`(url: String, value: String, reason: String) throws {
        for step in ["request: { url: \"\(url)\" }", "probe: { http: { url: \"\(url)\" } }"] {
            let run = try self.start(step, value)
            #expect(run.open.isEmpty && run.finish?.reason.contains(reason) == true, "\(run.finish?.reason ?? "")")
        }
    }

    @Test(arguments: [("/x?a=$V", "b c", "/x?a=b%20c"), ("$V", "/health?full=1", "/health?full=1")])
    func `a probe's path follows the same rules`(path: String, value: String, sent: String) throws {
        let run = try self.start("probe: { targets: ensemble, http: { port: client, path: \"\(path)\" } }", value)
        guard case .probe(_, let order) = run.open.first else {
            Issue.record("\(run.finish?.reason ?? "")")
            return
        }
        #expect(order.question == .http(url: nil, port: "client", path: sent))
    }
}
