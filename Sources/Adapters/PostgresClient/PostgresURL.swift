// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLibpq
package import RunVocabulary

/// A libpq connection URL, split by host.
///
/// Without blocking, libpq never gives up on a silent host to try the next, so callers try the hosts themselves.
package struct PostgresURL: Sendable {
    /// The hosts and the database, without the user, the password and the options.
    package let name: String
    /// The options for each host, which accept only a writable primary.
    package let hosts: [(name: String, options: PostgresConnection.Options)]
    /// The URL's `connect_timeout`.
    package let connectTimeout: Duration?

    private static let defaults = ["fallback_application_name": "selfheal", "gssencmode": "disable"]
    private static let required = ["client_encoding": "UTF8", "target_session_attrs": "read-write"]

    package init(_ url: Secret<String>) throws(PostgresError) {
        // libpq's own message quotes the URL, and with it the password.
        let malformed = PostgresError(
            "the URL must look like postgres://USER:PASSWORD@HOST:PORT/DATABASE?sslmode=require, with only libpq's "
                + "options; percent-encode special characters in the password, such as %40 for @"
        )
        guard var settings = Self.parse(url.reveal()) else {
            throw malformed
        }
        func list(_ keyword: String) -> [String] {
            (settings.removeValue(forKey: keyword) ?? "").split(separator: ",", omittingEmptySubsequences: false)
                .map(String.init)
        }
        let (names, addresses, ports) = (list("host"), list("hostaddr"), list("port"))
        let count = max(names.count, addresses.count)
        let database = settings["dbname"] ?? settings["user"] ?? ""
        // An unencoded '@' or '/' moves a part of the password into these, and they appear in messages.
        guard [names, addresses, ports].allSatisfy({ $0.count == 1 || $0.count == count }),
            ports.allSatisfy({ $0.isEmpty || UInt16($0) != nil }),
            !(names + [settings["dbname"] ?? ""]).contains(where: { $0.contains("@") })
        else {
            throw malformed
        }
        let password = settings.removeValue(forKey: "password").map { Secret($0) }
        self.connectTimeout = settings["connect_timeout"].flatMap { Int32($0) }.flatMap { $0 > 0 ? .seconds($0) : nil }
        let common = settings.merging(Self.defaults) { own, _ in own }.merging(Self.required) { $1 }
        self.hosts = (0..<count).map { index in
            let own = ["host": names, "hostaddr": addresses, "port": ports]
                .mapValues { $0[min(index, $0.count - 1)] }.filter { !$0.value.isEmpty }
            let all = common.merging(own) { $1 }.map { (keyword: $0.key, value: $0.value) }
            let name = (own["host"] ?? own["hostaddr"] ?? "") + (own["port"].map { ":\($0)" } ?? "")
            return (name, PostgresConnection.Options(settings: all, password: password))
        }
        self.name = "postgres://\(self.hosts.map(\.name).joined(separator: ","))/\(database)"
    }

    private static func parse(_ url: String) -> [String: String]? {
        guard !url.utf8.contains(0), let options = unsafe PQconninfoParse(url, nil) else {
            return nil
        }
        defer { unsafe PQconninfoFree(options) }
        var settings: [String: String] = [:]
        var index = 0
        while let keyword = unsafe options[index].keyword {
            if let value = unsafe options[index].val {
                let name = unsafe String(cString: keyword)
                settings[name] = unsafe String(cString: value)
            }
            index += 1
        }
        return settings
    }
}
