// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@Suite struct CredentialMaskTests {
    @Test(arguments: [
        ("user=a password=p&é;1 db=x", "user=a password=*** db=x"),
        ("PGPASSWORD='two words' psql", "PGPASSWORD='***' psql"),
        (#"{"jaas":"password=\"p\";"}"#, #"{"jaas":"password=\"***\";"}"#),
        ("amqp://app:p@ss@mq:5672/v failed", "amqp://app:***@mq:5672/v failed"),
        ("https://token@git/x", "https://***@git/x"),
        ("http://web:80/a@b password= password=<secret> ://", "http://web:80/a@b password= password=<secret> ://"),
    ])
    func `passwords and the credentials of URLs are masked`(text: String, masked: String) {
        #expect(text.maskingCredentials == masked && masked.maskingCredentials == masked)
    }
}
