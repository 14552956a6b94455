// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunbookSource
import RunbookYAML

/// The value of one `become` key.
///
/// The user and the password are inherited separately, because the password is that of the login user.
struct BecomeSettings {
    var user: Become?
    var password: SecretSource?
}

extension ConfigurationReader {
    /// `become: kafka` or `become: { user: kafka, password: "${SUDO}", receipts: /var/lib/kafka/receipts }`.
    func become(_ reader: inout MappingReader) -> BecomeSettings {
        guard let node = reader.take("become") else {
            return BecomeSettings()
        }
        guard let pairs = node.mapping else {
            let user = reader.text(node, "become").flatMap { self.account($0) }
            return BecomeSettings(user: user.map { Become(user: $0.value) })
        }
        guard var inner = MappingReader(node, what: "'become'", keys: .sshBecome, sink: self.sink) else {
            return BecomeSettings()
        }
        defer { inner.finish() }
        let name =
            pairs.map(\.key.text) == ["password"]
            ? inner.text("user")
            : inner.requiredText("user", because: "add the user that runs commands, such as user: kafka")
        let user = name.flatMap { self.account($0) }
        let password = inner.text("password").flatMap { self.secretSource($0, "a sudo password") }
        let method: BecomeMethod = inner.word("method")?.value ?? inner.table.defaultValue(of: "method")
        let receipts = inner.text("receipts")
        if let receipts, !receipts.value.hasPrefix("/") {
            self.sink.report(.relativeDirectory("receipts", receipts.value, at: receipts.span))
        }
        return BecomeSettings(
            user: user.map { Become(user: $0.value, method: method, receipts: receipts?.value) },
            password: password
        )
    }
}
