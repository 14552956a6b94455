// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLibpq
import Glibc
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
            "the URL must look like postgres://USER:PASSWORD@HOST:PORT/DATABASE?sslmode=verify-full, with only libpq's "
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
            var given = common.merging(own) { $1 }
            let needsVerifying = given["sslmode"] == nil && Self.sendsPasswordAway(given, hasOwn: password != nil)
            given["sslmode"] = needsVerifying ? "verify-full" : given["sslmode"]
            let all = given.map { (keyword: $0.key, value: $0.value) }
            let name = (own["host"] ?? own["hostaddr"] ?? "") + (own["port"].map { ":\($0)" } ?? "")
            var options = PostgresConnection.Options(settings: all, password: password)
            options.isVerifiedByDefault = needsVerifying
            return (name, options)
        }
        self.name = "postgres://\(self.hosts.map(\.name).joined(separator: ","))/\(database)"
    }

    /// Whether a password could go to another machine, including one that libpq finds in the environment or in a file.
    private static func sendsPasswordAway(_ given: [String: String], hasOwn: Bool) -> Bool {
        let settings = (unsafe Self.settings(PQconndefaults()) ?? [:]).merging(given) { $1 }
        let home = unsafe (getenv("HOME") ?? getpwuid(geteuid())?.pointee.pw_dir).map { unsafe String(cString: $0) }
        let file = settings["passfile"] ?? "\(home ?? "")/.pgpass"
        // A service file can supply both the host and the password.
        let usesService = given["service"] != nil
        let hasFile = unsafe access(file, F_OK) == 0
        guard hasOwn || usesService || hasFile || settings["password"] != nil else {
            return false
        }
        guard let hosts = settings["hostaddr"] ?? settings["host"] else {
            return usesService
        }
        return hosts.split(separator: ",").contains { !$0.isLoopbackHost && !$0.hasPrefix("/") }
    }

    private static func parse(_ url: String) -> [String: String]? {
        url.utf8.contains(0) ? nil : unsafe Self.settings(PQconninfoParse(url, nil))
    }

    /// Reads and frees libpq's list of options.
    private static func settings(_ options: UnsafeMutablePointer<PQconninfoOption>?) -> [String: String]? {
        guard let options = unsafe options else {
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
