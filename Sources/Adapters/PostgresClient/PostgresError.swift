// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A failure to connect to PostgreSQL or to run a statement.
package struct PostgresError: Error, Hashable, Sendable {
    /// The SQLSTATEs with which a server refuses a function that it lacks, forbids or has turned off.
    package static let refusedFunctionStates: Set<String> = ["55000", "42501", "0A000", "42883"]

    /// One line, which never contains the password.
    package let message: String
    /// The SQLSTATE, such as `28P01`, if the server rejected the login or the statement.
    ///
    /// Without one, a statement may or may not have run.
    package let sqlState: String?

    init(_ message: String, sqlState: String? = nil) {
        self.message = message
        self.sqlState = sqlState
    }

    package static let timedOut = Self("the server did not answer in time")
    static let cancelled = Self("cancelled")
    static let closed = Self("the connection was closed after an earlier failure")
    static let zeroByte = Self("a setting, a statement or a parameter contains a zero byte")
    static let unconfirmedCommit = Self("the wait for the synchronous standby was cancelled, so the commit may be lost")
    static let passwordRequired = Self("the server requires a password", sqlState: "28P01")

    /// Parses a verbose message of libpq, which is the only place where it reports the SQLSTATE of a failed login.
    ///
    /// The server's part looks like `FATAL:  57P03: the database system is starting up`.
    init(libpqMessage text: String) {
        for line in text.split(separator: "\n") {
            for gap in line.ranges(of: ":  ") {
                let (code, rest) = (line[gap.upperBound...].prefix(5), line[gap.upperBound...].dropFirst(5))
                if rest.hasPrefix(": "), code.allSatisfy({ $0.isASCII && ($0.isNumber || $0.isUppercase) }) {
                    self.init(String(rest.dropFirst(2)), sqlState: String(code))
                    return
                }
            }
        }
        self.init(String(text.prefix { $0 != "\n" }))
    }
}
