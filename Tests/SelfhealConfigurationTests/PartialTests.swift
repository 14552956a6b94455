// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SelfhealConfiguration
import Testing

/// Tests the usable part of an invalid configuration, for commands that need only the store.
@Suite struct PartialTests {
    @Test(arguments: [
        "monitoring: { intervall: 5s }\nstore: { folder: /srv/store }",
        "http: {}\nstore: { folder: /srv/store }",
        "store: { folder: /srv/store }\npeople: [{ roles: [sre] }]", "monitors: []\nstore: { folder: /srv/store }",
    ])
    func `the store and the users are still loaded despite an error elsewhere`(text: String) {
        let result = Loaded.withCluster(text).result
        #expect(result.configuration == nil)
        #expect(result.partial?.storeDirectory == "/srv/store")
    }

    @Test(arguments: [
        "store: { foldr: /srv/store }", "store: { folder: [] }", "store: { folder: \"${NOT_THERE}\" }",
        "stoer: { folder: /srv/store }", "store: { folder: a, group: [] }", "include: [not_there.yaml]",
    ])
    func `there is no partial configuration if the store's location is invalid`(text: String) {
        let result = Loaded.withCluster(text).result
        #expect(result.configuration == nil)
        #expect(result.partial == nil)
    }

    @Test func `a valid configuration has no partial result`() {
        #expect(Loaded.withCluster("").result.partial == nil)
    }
}
