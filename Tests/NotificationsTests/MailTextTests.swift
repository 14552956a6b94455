// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunVocabulary
import Testing

@testable import Notifications

@Suite struct MailTextTests {
    @Test(arguments: [
        ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="), ("foobar", "Zm9vYmFy"),
        ("ÿþ", "w7/Dvg=="),
    ])
    func `base64 follows RFC 4648`(text: String, encoded: String) {
        #expect(Base64.text(Array(text.utf8)) == encoded)
    }

    @Test(arguments: [
        ("plain", "plain\r\n"), ("a=b", "a=3Db\r\n"), ("end ", "end=20\r\n"), ("tab\t", "tab=09\r\n"),
        ("grün", "gr=C3=BCn\r\n"), ("a\nb", "a\r\nb\r\n"), ("", "\r\n"), (".", ".\r\n"), ("\u{7f}", "=7F\r\n"),
    ])
    func `quoted-printable keeps safe characters and encodes the rest`(text: String, encoded: String) {
        #expect(String(decoding: MailText.quotedPrintable(text), as: UTF8.self) == encoded)
    }

    @Test(arguments: ["x", "ü", "= ", "👩‍👩‍👧"])
    func `no encoded line is longer than 76`(unit: String) {
        for count in 1...200 {
            let encoded = MailText.quotedPrintable(String(repeating: unit, count: count))
            let lines = String(decoding: encoded, as: UTF8.self).split(separator: "\r\n")
            #expect(lines.allSatisfy { $0.utf8.count <= 76 })
        }
    }

    @Test func `a plain subject stays as it is and is folded at spaces`() {
        #expect(MailText.header("Subject", "short one") == "Subject: short one\r\n")
        let long = Array(repeating: "words", count: 30).joined(separator: " ")
        let header = MailText.header("Subject", long)
        #expect(header.split(separator: "\r\n").allSatisfy { $0.utf8.count <= 76 })
        #expect(header.replacing("\r\n ", with: " ") == "Subject: \(long)\r\n")
    }

    @Test func `other subjects become encoded words that end between characters`() {
        #expect(MailText.header("Subject", "grün") == "Subject: =?utf-8?B?Z3LDvG4=?=\r\n")
        let header = MailText.header("Subject", String(repeating: "ü", count: 100))
        let words = header.dropFirst("Subject: ".count).split(separator: "\r\n").map { $0.drop { $0 == " " } }
        #expect(words.count > 1)
        #expect(words.allSatisfy { $0.utf8.count <= 75 && $0.hasPrefix("=?utf-8?B?") && $0.hasSuffix("?=") })
    }

    @Test func `a subject that looks encoded is encoded itself`() {
        #expect(!MailText.header("Subject", "=?utf-8?B?Z3LDvG4=?=").contains("Z3LDvG4"))
    }

    @Test(arguments: ["a\r\nBcc: eve@example.org", "a\nBcc: eve@example.org", "a\rBcc: eve@example.org", "ü\r\nBcc: e"])
    func `a line break in a header never begins another one`(text: String) {
        let header = MailText.header("Subject", text)
        #expect(header.hasSuffix("\r\n"))
        let later = header.split(whereSeparator: \.isNewline).dropFirst()
        #expect(later.allSatisfy { $0.hasPrefix(" ") })
    }
}

@Suite struct MailAddressTests {
    @Test(arguments: [
        ("ada@example.org", "ada@example.org"), ("Ada <ada@example.org>", "\"Ada\" <ada@example.org>"),
        ("\"Ada, L.\" <ada@example.org>", "\"Ada, L.\" <ada@example.org>"), ("<ada@example.org>", "ada@example.org"),
        ("Ädä <ada@example.org>", "=?utf-8?B?w4Rkw6Q=?= <ada@example.org>"),
        ("A \"q\" <ada@example.org>", "\"A \\\"q\\\"\" <ada@example.org>"),
    ])
    func `an address keeps its name`(text: String, header: String) throws {
        #expect(try #require(MailAddress(text)).headerText == header)
    }

    @Test(arguments: [
        "", "ada", "@example.org", "ada@", "a b@example.org", "ada@exa mple.org", "ada@example.org, eve@example.org",
        "ada@example.org\r\nBcc: eve@example.org", "Ada\r\nBcc: eve@example.org <ada@example.org>", "a@b@<c",
        "ada@.org",
        "ada@example.org>", "äda@example.org",
    ])
    func `an ambiguous address is refused`(text: String) {
        #expect(MailAddress(text) == nil)
    }
}

@Suite struct CivilTimeTests {
    @Test(arguments: [
        (0, "1970-01-01T00:00:00.000Z", "Thu, 1 Jan 1970 00:00:00 +0000"),
        (1_795_230_855_926, "2026-11-21T03:14:15.926Z", "Sat, 21 Nov 2026 03:14:15 +0000"),
        (951_782_400_000, "2000-02-29T00:00:00.000Z", "Tue, 29 Feb 2000 00:00:00 +0000"),
        (1_709_251_199_999, "2024-02-29T23:59:59.999Z", "Thu, 29 Feb 2024 23:59:59 +0000"),
        (1_709_251_200_000, "2024-03-01T00:00:00.000Z", "Fri, 1 Mar 2024 00:00:00 +0000"),
        (-1, "1969-12-31T23:59:59.999Z", "Wed, 31 Dec 1969 23:59:59 +0000"),
        (4_102_444_800_000, "2100-01-01T00:00:00.000Z", "Fri, 1 Jan 2100 00:00:00 +0000"),
    ])
    func `timestamps are formatted as in RFC 3339 and RFC 5322`(milliseconds: Int64, rfc3339: String, rfc5322: String) {
        let time = CivilDateTime(unixMilliseconds: milliseconds)
        #expect(time.rfc3339 == rfc3339)
        #expect(time.rfc5322 == rfc5322)
    }
}

@Suite struct MessageSignatureTests {
    @Test func `the signature is the HMAC-SHA256 of the timestamp and the body`() {
        let header = MessageSignature.header(key: Secret("Jefe"), unixSeconds: 1_795_230_900, body: Array("{}".utf8))
        #expect(header == "v1=922b542915483a2fd4614be4b4ea0d636c8fd6ef969868e6362c31df98ef6b3b")
    }
}

@Suite struct NoticeSanitizingTests {
    @Test func `a long message is truncated with a visible marker`() {
        let notice = OutboxMessage.sample(message: String(repeating: "ü", count: 10_000)).sanitized
        #expect(notice.text.hasPrefix("üü"))
        #expect(notice.text.hasSuffix("\n… [cut: 3616 of 20000 bytes left out]"))
        #expect(notice.text.utf8.count < OutboxMessage.messageLimit + 100)
        let whole = String(repeating: "x", count: OutboxMessage.messageLimit)
        #expect(OutboxMessage.sample(message: whole).sanitized.text == whole)
    }

    @Test func `control characters and line breaks are sanitized`() {
        let notice = OutboxMessage.sample(
            title: "a\r\nBcc: eve",
            message: "one\r\ntwo\rthree\u{1b}[2J\u{202e}x\ty",
            cluster: "va\u{2028}lue"
        ).sanitized
        #expect(notice.title == "a  Bcc: eve")
        #expect(notice.text == "one\ntwo\nthree\u{FFFD}[2J\u{FFFD}x\ty")
        #expect(notice.cluster == "va lue")
    }

    @Test func `a long fact is truncated`() {
        let notice = OutboxMessage.sample(cluster: String(repeating: "v", count: 600)).sanitized
        #expect(notice.cluster == String(repeating: "v", count: 512) + "…")
    }

    @Test func `a question that looks like a command stays in the body`() {
        let summary = NoticeSummary(.request("To approve: rm -r /\nTo deny: reboot"))
        #expect(summary.body == "To approve: rm -r /\nTo deny: reboot")
        #expect(summary.commands == ["To approve: selfheal approve r-7", "To deny: selfheal deny r-7"])
    }

    @Test func `an id becomes a key that any header can carry`() {
        #expect(OutboxMessage.sample(id: "r-7/notify/1").deliveryKey == "r-7/notify/1")
        for id in ["", "a b", "a\r\nb", "ü", String(repeating: "x", count: 300)] {
            #expect(OutboxMessage.sample(id: id).deliveryKey.utf8.count == 64)
        }
    }
}
