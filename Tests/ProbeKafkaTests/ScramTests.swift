// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@testable import ProbeKafka

/// Tests SCRAM authentication against published and independently computed examples.
@Suite struct ScramTests {
    private static func dialogue(
        _ kind: DigestKind = .sha256,
        user: String = "user",
        password: String = "pencil"
    ) -> ScramExchange {
        ScramExchange(
            kind,
            user: user,
            password: Secret(password),
            nonce: "rOprNGfwEbeRWgbNEkqO",
            keys: KafkaKeys()
        )
    }

    private static let challenge =
        "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"

    @Test func `the exchange matches the example of RFC 7677`() throws {
        var dialogue = Self.dialogue()
        #expect(String(decoding: dialogue.beginning, as: UTF8.self) == "n,,n=user,r=rOprNGfwEbeRWgbNEkqO")
        let proof = try dialogue.proof(for: Array(Self.challenge.utf8))
        #expect(
            String(decoding: proof, as: UTF8.self)
                == "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
        )
        try dialogue.check(Array("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=".utf8))
        #expect(throws: ScramExchange.ParseError.self) { try dialogue.check(Array("v=6rriTRBi".utf8)) }
        #expect(throws: ScramExchange.ParseError.self) { try dialogue.check([]) }
    }

    @Test func `SCRAM-SHA-512 uses SHA-512 for its digest, HMAC and key derivation`() {
        func text(_ bytes: [UInt8]) -> String { Base64.text(bytes) }
        #expect(
            text(DigestKind.sha512.digest(Array("abc".utf8)))
                == "3a81oZNherrMQXNJriBBMRLm+k6JqX6iCp7u5ktV05ohkpkqJ0/BqDa6PCOj/uu9RU1EI2Q86A4qmslPpUyknw=="
        )
        #expect(
            text(DigestKind.sha512.hmac([1], key: Array(repeating: 98, count: 200)))
                == "jm5w4NpmkLxKfhNl7YeZADiDTnxz0IxZFt+ePcY95WWT40G0bj320B2fNzCS27Eto7xZRQnwRA35PkM45pkj3A=="
        )
        let stretched = DigestKind.sha512.saltedPassword(Array("pencil".utf8), salt: [1, 2, 3], iterations: 20)
        #expect(
            stretched.map(text)
                == "q/jFYDJkdRxTiuHoz9x0YOn73jp2rHZe2fuacAy9a3Lyo9cm6nd54EvoHMhDwHnPowxeDLogrZoQO/yeaERz1w=="
        )
    }

    @Test(arguments: [
        "", "r=other,s=W22ZaJ0S,i=4096", "r=rOprNGfwEbeRWgbNEkqO,s=W22ZaJ0S,i=4096",
        "r=rOprNGfwEbeRWgbNEkqOx,s=W22ZaJ0S,i=4095",
        "r=rOprNGfwEbeRWgbNEkqOx,s=W22ZaJ0S,i=999999999999", "r=rOprNGfwEbeRWgbNEkqOx,s=*,i=4096",
        "r=rOprNGfwEbeRWgbNEkqOx,i=4096", "m=x,r=rOprNGfwEbeRWgbNEkqOx,s=W22ZaJ0S,i=4096",
    ])
    func `a challenge that would expose the password is not answered`(challenge: String) {
        var dialogue = Self.dialogue()
        #expect(throws: ScramExchange.ParseError.self) { try dialogue.proof(for: Array(challenge.utf8)) }
    }

    @Test func `special characters in user names are escaped`() {
        let beginning = Self.dialogue(user: "a=b,c").beginning
        #expect(String(decoding: beginning, as: UTF8.self) == "n,,n=a=3Db=2Cc,r=rOprNGfwEbeRWgbNEkqO")
    }
}
