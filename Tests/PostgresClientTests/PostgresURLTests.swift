// Selfheal
// SPDX-License-Identifier: Apache-2.0

import PostgresClient
import RunVocabulary
import Testing

@Suite struct PostgresURLTests {
    @Test(arguments: [
        ("u:p@db1,127.0.0.1,[::1],%2Frun/heal", [true, false, false, false]), ("u@db/heal?password=p", [true]),
        ("u:p@localhost/heal?hostaddr=192.0.2.1", [true]), ("u@db/heal?passfile=/dev/null", [true]),
        ("u@db/heal?passfile=/nonexistent", [false]), ("u:p@db/heal?sslmode=prefer", [false]),
    ])
    func `a server on another machine is verified before it gets a password`(url: String, verified: [Bool]) throws {
        #expect(try PostgresURL(Secret("postgres://\(url)")).hosts.map(\.options.isVerifiedByDefault) == verified)
    }
}
