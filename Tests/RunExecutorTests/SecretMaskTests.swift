// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunActions
import RunPlan
import RunVocabulary
import TestSupport
import Testing

@testable import SecretMasking

/// Tests the masking of secrets in command output.
@Suite struct SecretMaskTests {
    private static let secret = "s3cr3t/with+signs & more?"
    private let mask = SecretMask([Self.secret, "abc"])

    private static var forms: [String] {
        let bytes = Array(Self.secret.utf8)
        let percent = Self.secret.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? ""
        return [
            Self.secret, bytes.map { String(format: "%02x", $0) }.joined(),
            bytes.map { String(format: "%02X", $0) }.joined(), percent,
            // As Python's `quote` and `quote_plus` and JavaScript's `encodeURI` write it.
            "s3cr3t/with%2Bsigns%20%26%20more%3F", "s3cr3t%2Fwith%2Bsigns+%26+more%3F", "s3cr3t/with+signs%20&%20more?",
        ]
    }

    @Test(arguments: Self.forms)
    func `a secret is masked in every encoding, even across output chunks`(form: String) {
        let text = "before \(form), \(form)after"
        #expect(self.mask.mask(text) == "before <secret>, <secret>after")
        let bytes = Array(text.utf8)
        for cut in 0...bytes.count {
            let stream = StreamMask(self.mask)
            var shown = stream.pass(String(decoding: bytes[..<cut], as: UTF8.self), isError: false)
            shown += stream.pass(String(decoding: bytes[cut...], as: UTF8.self), isError: false)
            #expect(shown + stream.finish(isError: false) == "before <secret>, <secret>after")
        }
    }

    @Test(arguments: 0..<6)
    func `a secret inside base64 text is masked except at its edges`(before: Int) {
        let text = String(repeating: "x", count: before) + Self.secret + "\n"
        let encoded = Data(text.utf8).base64EncodedString()
        let masked = self.mask.mask(encoded)
        #expect(masked.contains("<secret>"))
        let left = masked.split(separator: "<secret>", omittingEmptySubsequences: false).map(\.count)
        #expect(left.reduce(0, +) <= encoded.count - (Self.secret.utf8.count - 4) / 3 * 4)
    }

    /// A secret that is longer than a line of Base64, with every character that shells quote.
    private static let awkward = #"Zq7'x "y$w`v\nu!t&s<é>?+/~r;q*p(o)#0123456789abcdefghijklmnopqrstuvw"#

    @Test(arguments: [
        #"printf %s "$S" | base64"#, #"echo "$S" | base64 -w 64"#, #"printf %s "ada:$S" | base64"#,
        #"echo "me:$S" | base64 | sed 's/^/    /; s/$/\r/'"#, #"printf %s "x:$S" | base64 | tr '+/' '-_'"#,
        #"printf %s "$S" | base64 | awk '{ printf "%s\\n", $0 }'"#, #"printf %s "$S" | od -An -v -tx1"#,
        #"printf %q "$S""#, #"LC_ALL=C; printf %q "$S""#, #"set -x; : "$S""#, #"declare -p S"#, #"echo "${S@Q}""#,
        #"dash -c 'export -p' | grep ' S='"#, #"echo "$S" | fold -w 40"#,
    ])
    func `a secret is masked as real tools print it, wherever the chunks end`(script: String) async throws {
        let environment = ["S": Self.awkward, "PATH": "/usr/bin:/bin", "LC_ALL": "C.UTF-8"]
        let shell = try await TestProcess("/bin/bash", ["-c", script], environment: environment, output: .merged).end()
        let printed = shell.output
        try #require(shell.status == 0 && printed.count >= Self.awkward.count)
        let mask = SecretMask([Self.awkward])
        let masked = mask.mask(printed)
        #expect(masked.contains("<secret>") && masked.count <= 24, "\(masked)")
        let scalars = printed.unicodeScalars
        for cut in scalars.indices {
            let stream = StreamMask(mask)
            let shown = [scalars[..<cut], scalars[cut...]].map { stream.pass(String($0), isError: false) }
            #expect(shown.joined() + stream.finish(isError: false) == masked)
        }
    }

    @Test func `a secret of several lines is masked with any line ending`() {
        let mask = SecretMask(["first line of it\nend\n"])
        #expect(mask.mask("a first line of it\r\nend\r\nz") == "a <secret>\r\nz")
    }

    @Test func `secrets that overlap or contain each other are masked completely`() {
        let mask = SecretMask(["sesame", "sesame-street", "street-wise"])
        #expect(mask.mask("a sesame-street-wise z") == "a <secret> z")
        let stream = StreamMask(mask)
        let shown = ["a sesame", "-street z"].map { stream.pass($0, isError: false) }
        #expect(shown.joined() + stream.finish(isError: false) == "a <secret> z")
    }

    @Test func `a secret that a kill interrupts is masked before the shell's message`() {
        let report = CommandReport(.exited(status: 137), standardError: "\(Self.secret.prefix(15))Killed\n")
        #expect(RunSecrets(["token": Secret(Self.secret)]).mask(report).standardError == "<secret>Killed\n")
    }

    @Test func `a short word does not match across other words, and a weak unrelated password is not masked`() {
        let secrets = RunSecrets(["token": Secret("test")], unrelated: [Secret("kafka"), Secret("long-enough")])
        let report = CommandReport(.exited(status: 0), standardOutput: "late stage /var/lib/kafka long-enough")
        #expect(secrets.mask(report).standardOutput == "late stage /var/lib/kafka <secret>")
    }

    @Test(.timeLimit(.minutes(1)))
    func `a text that always nearly matches a long secret takes linear time`() {
        let (secret, text) = (String(repeating: "a", count: 20_000) + "b", String(repeating: "a", count: 500_000))
        #expect(SecretMask([secret]).mask(text + secret) == text + "<secret>")
    }

    @Test func `a partial secret next to a truncation gap is masked`() {
        let (half, rest) = (Self.secret.prefix(12), Self.secret.suffix(9))
        #expect(
            self.mask.mask("a \(half)\(CommandReport.gap)\(rest) z") == "a <secret>\(CommandReport.gap)<secret> z"
        )
        #expect(self.mask.mask("a \(CommandReport.gap) z") == "a \(CommandReport.gap) z")
    }

    @Test func `a secret stays inside its string of a JSON body`() throws {
        var configured = ConfiguredSecrets()
        let key = configured.add("c\\d", named: "key")
        let pieces: [Action.Variable.Piece] = [
            .literal(#"{"a": ""#), .secret(name: "token"), .literal(#"", "b": "<\#(key)"}"#),
        ]
        let body = Action.Variable(name: "body", value: "", pieces: pieces)
        let act = Action(
            effect: EffectID("e"),
            step: StepKey("put"),
            target: nil,
            attempt: 1,
            command: .request(Action.Request(method: "PUT", url: "http://h/", headers: [], body: body, expected: [])),
            summary: "PUT",
            effectClass: .changes,
            repeating: .never,
            timeout: .seconds(1),
            setting: Action.Setting(),
            outputLimit: 100,
            expected: nil,
            requestedAt: Instant(milliseconds: 0)
        )
        let sent = try RunSecrets(["token": Secret("a\"b")], configured: configured).reveal(act)
        guard case .request(let request) = sent.command else {
            Issue.record("no request is sent")
            return
        }
        #expect(request.body?.value == #"{"a": "a\"b", "b": "<c\\d"}"#)
    }

    @Test func `probe results of any shape are masked`() {
        let secret = Self.secret
        let book = RunSecrets(["token": Secret(secret)])
        let long = String(repeating: "x", count: 2_000)
        let reports = [
            ProbeReport(
                target: "n1",
                facts: [
                    "body": .string("a \(secret) z"), "names": .strings(["n1", secret]), "status": .int(200),
                    "values": .samples([Fact.Sample(labels: ["key": secret], value: 1)]),
                    "problem": .unknown("it said \(secret)"), "cut": .string(long + secret.prefix(12)),
                    "mode": .string(String(secret.prefix(5))),
                ]
            )
        ]
        let expected: [String: Fact] = [
            "body": .string("a <secret> z"), "names": .strings(["n1", "<secret>"]), "status": .int(200),
            "values": .samples([Fact.Sample(labels: ["key": "<secret>"], value: 1)]),
            "problem": .unknown("it said <secret>"), "cut": .string(long + "<secret>"),
            "mode": .string(String(secret.prefix(5))), "masked": .strings(["body"]),
        ]
        #expect(book.mask(reports) == [ProbeReport(target: "n1", facts: expected)])
        #expect(RunSecrets().mask(reports) == reports)
    }

    @Test(arguments: [#"open\"sés/ame"#, #"open\"s\u00e9s/ame"#, #"open\"s\u00e9s\/ame"#])
    func `a JSON-escaped secret is masked`(body: String) {
        let book = RunSecrets(["token": Secret(#"open"sés/ame"#)])
        let masked = book.mask([ProbeReport(target: nil, facts: ["body": .string(body)])])
        #expect(masked.first?.facts == ["body": .string("<secret>"), "masked": .strings(["body"])])
    }

    @Test func `a partial secret next to a gap is masked in streamed output too`() {
        let (half, rest) = (Self.secret.prefix(12), Self.secret.suffix(9))
        let stream = StreamMask(self.mask)
        let pieces = ["a \(half)", CommandReport.gap, "\(rest) z", CommandReport.gap, "end"]
        let shown = pieces.map { stream.pass($0, isError: false) }.joined() + stream.finish(isError: false)
        #expect(shown == "a <secret>\(CommandReport.gap)<secret> z\(CommandReport.gap)end")
    }

    @Test(arguments: ["", "long\(CommandReport.gap)"])
    func `the start of a secret at the end of the output is masked unless the command succeeded`(start: String) {
        let secrets = RunSecrets(["token": Secret(Self.secret)])
        func output(after ending: CommandReport.Ending) -> String {
            secrets.mask(CommandReport(ending, standardOutput: "\(start) see s3cr")).standardOutput
        }
        #expect(output(after: .inDoubt(reason: "the connection was lost")) == "\(start) see <secret>")
        #expect(output(after: .exited(status: 0)) == "\(start) see s3cr")
        for status in [1, 124, 137, 143, 255] {
            #expect(output(after: .exited(status: status)) == "\(start) see <secret>")
        }
    }

    @Test(arguments: ["hunter22", Self.secret], ["\u{1B}[1;31m\u{1B}[K", "\u{1B}]8;;link\u{07}", "\u{08}"])
    func `a secret is masked across control sequences, wherever a chunk ends`(secret: String, sequence: String) {
        let mask = SecretMask([secret])
        let text =
            "key \(secret.prefix(3))\(sequence)\(secret.dropFirst(3).prefix(2))\(sequence)\(secret.dropFirst(5)) ok\n"
        #expect(mask.mask(text) == "key <secret> ok\n")
        for end in text.indices {
            let stream = StreamMask(mask)
            let shown = [text[..<end], text[end...]].map { stream.pass(String($0), isError: false) }.joined()
            #expect(shown == "key <secret> ok\n", "\(text[..<end].debugDescription)")
        }
    }

    @Test func `a secret is masked inside a control sequence, and its coloured end after a gap`() {
        let (mask, gap) = (SecretMask(["hunter22"]), CommandReport.gap)
        #expect(mask.mask("\u{1B}]8;;/hunter22\u{07}") == "\u{1B}]8;;/<secret>\u{07}")
        #expect(mask.mask("\(gap)nte\u{1B}[0mr22 ok") == "\(gap)<secret> ok")
    }

    @Test func `a line after a gap is shown at once, unless it may be the end of a secret`() {
        let stream = StreamMask(self.mask)
        #expect(stream.pass(CommandReport.gap, isError: false) == CommandReport.gap)
        #expect(stream.pass("with+", isError: false).isEmpty)
        #expect(stream.pass("signs & more? line one\n", isError: false) == "<secret> line one\n")
    }

    @Test func `a running command masks a secret that a parallel step makes`() {
        let secrets = RunSecrets(["token": Secret(Self.secret)])
        let stream = secrets.streamMask()
        #expect(stream.pass("waiting\n", isError: false) == "waiting\n")
        secrets.add(["password": Secret("hunter22")], of: EffectID("new"))
        #expect(stream.pass("got hunter22\n", isError: false) + stream.finish(isError: false) == "got <secret>\n")
    }

    @Test func `output that only starts like a secret is eventually shown`() {
        let stream = StreamMask(self.mask)
        #expect(stream.pass("see s3cr", isError: false) == "see ")
        #expect(stream.pass("err", isError: true) == "err")
        #expect(stream.finish(isError: false) == "s3cr")
        #expect(self.mask.mask("s3cr") == "s3cr")
        // Too short to be masked.
        #expect(self.mask.mask("abc") == "abc")
    }

    @Test func `a partial secret at the end of a truncated response is masked`() {
        let book = RunSecrets(["token": Secret(Self.secret)])
        let report = CommandReport(
            .exited(status: 200),
            standardOutput: "a \(Self.secret.prefix(9))",
            isOutputCut: true
        )
        #expect(book.mask(response: report).standardOutput == "a <secret>")
        #expect(book.mask(response: report).masked == ["stdout"])
    }
}
