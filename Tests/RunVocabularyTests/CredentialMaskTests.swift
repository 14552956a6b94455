// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@Suite struct CredentialMaskTests {
    @Test(arguments: [
        ("user=a password=p&é;1 db=x", "user=a password=*** db=x"),
        ("PGPASSWORD='two words' psql", "PGPASSWORD='***' psql"),
        (#"{"line":"password=\"p\";"}"#, #"{"line":"password=\"***\";"}"#),
        (#"{"jaas":"password=\"p\";","user":"a"}"#, #"{"jaas":"***","user":"a"}"#),
        ("amqp://app:p@ss@mq:5672/v failed", "amqp://app:***@mq:5672/v failed"),
        ("https://token@git/x", "https://***@git/x"),
        ("http://web:80/a@b password= password=<secret> ://", "http://web:80/a@b password= password=<secret> ://"),
        ("GET /?api_token=abc failed; token_count=3", "GET /?api_token=*** failed; token_count=3"),
        ("-db.password = abc\n+  secret_key: abc # new", "-db.password = ***\n+  secret_key: *** # new"),
        (#"{"user": "a", "apiKey": "b c", "token": 5}"#, #"{"user": "a", "apiKey": "***", "token": 5}"#),
        ("/?api_key=abc&mode=force password=a&b", "/?api_key=***&mode=force password=***"),
        ("password=$ecret1 pass=$2a$10", "password=*** pass=***"),
    ])
    func `passwords and the credentials of URLs are masked`(text: String, masked: String) {
        #expect(text.maskingCredentials == masked && masked.maskingCredentials == masked)
    }

    @Test(arguments: [
        "passwd: user unknown", "cannot read the token: denied", "token == 'a'", "use_token=true key_file=/etc/a",
        "token=$t;reboot", "PASS=0;FAIL=0;touch /x",
        #"PGPASSWORD="$DB_PASSWORD" TOKEN=$(issue) PASS=${{ parameters.pass }} SECRET=<secret:SHOP_SECRET>"#,
    ])
    func `sentences, references and code are kept`(text: String) {
        #expect(text.maskingCredentials == text)
    }

    @Test(arguments: [
        ("token=abc;reboot", "token=***;reboot"), ("token=;reboot", "token=;reboot"),
        ("token=$t1&&halt", "token=***&&halt"), (#"token="x$(rm -r /srv)""#, #"token="***$(rm -r /srv)""#),
        (#"echo "password=" && rm a && echo "ok""#, #"echo "password=" && rm a && echo "ok""#),
        ("grep -q '^password=' a || rm a", "grep -q '^password=' a || rm a"),
        (#"sh -c 'PASS='\''a b'\'' c; token="d;e"' pass=f"#, #"sh -c 'PASS='\''***'\'' c; token="***"' pass=***"#),
        (#"cat, stdin '{"password": "a;b"}'"#, #"cat, stdin '{"password": "***"}'"#),
        ("sh -c 'token=abc;reboot'", "sh -c 'token=***;reboot'"), ("a 'token=abc' b", "a 'token=***' b"),
        ("# don't\nPGPASSWORD='a;b $(c)' psql", "# don't\nPGPASSWORD='***' psql"),
        (#"PASS="a;b" curl 'https://u:p&q@db/'"#, #"PASS="***" curl 'https://u:***@db/'"#),
        (#"curl -d '{"token": "a b"}'; halt"#, #"curl -d '{"token": "***"}'; halt"#),
        (#"{"line":"password=\"p\";"}"#, #"{"line":"password=\"***\";"}"#),
        (#"env: { A: b, DB_PASSWORD: "c d" }"#, #"env: { A: b, DB_PASSWORD: "***" }"#),
    ])
    func `a mask in code ends where a command could begin`(text: String, masked: String) {
        #expect(text.maskingCredentialsInCode == masked && masked.maskingCredentialsInCode == masked)
    }

    @Test func `the whole value of a secret variable is masked`() {
        #expect("two words".maskingCredentials(asValueOf: "DB_PASSWORD") == "***")
        #expect("<secret>".maskingCredentials(asValueOf: "DB_PASSWORD") == "<secret>")
        #expect("pg://u:p@db".maskingCredentials(asValueOf: "DB") == "pg://u:***@db")
    }

    @Test func `the last words tell a secret from a position in a list`() {
        #expect(
            ["db_password_prod", "next_page_token", "first_pass"].filter(SecretNames.isSecret) == ["db_password_prod"]
        )
    }

    @Test func `a name that only resembles a secret's is none`() {
        let secrets = ["api_token", "passphrase", "secret_key", "PGPASSWORD", "dbPass", "password_new", "X-Api-Key"]
        let others = ["token_count", "key_file", "password_file", "bypass", "secret_name", "key", "new", "public_key"]
        #expect((secrets + others).filter(SecretNames.isSecret) == secrets)
    }
}
