// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Doctor
import HTTPService
import RunVocabulary
package import SelfhealConfiguration
import SelfhealEngine
import Synchronization
import SystemIO

/// The certificate that new connections get, which a reload replaces.
package final class ListenerTLS: Sendable {
    /// Automatic renewal usually happens 30 days before the expiry, so less than this means that it has failed.
    private static let warningDays = 14
    private static let secondsPerDay = 86_400

    let current = Mutex<ServerTLS?>(nil)

    /// Reads the files of `http.tls`, or returns `nil` without that section.
    static func load(_ configuration: SelfhealConfiguration) throws(EngineError) -> ServerTLS? {
        guard let tls = configuration.http?.tls else {
            return nil
        }
        do throws(HTTPServerError) {
            return try ServerTLS(
                certificate: tls.certificate,
                key: tls.key,
                clientAuthorities: tls.clientAuthorities,
                requiresClientCertificate: tls.requiresClientCertificate,
                requiresTLS13: configuration.network.minTLSVersion == .v13,
                cipherSuites: configuration.network.cipherSuites
            )
        } catch {
            throw EngineError("http.tls: \(error)")
        }
    }

    /// Checks that the files can be loaded, and that the certificate does not expire soon.
    package static func findings(in configuration: SelfhealConfiguration) -> [Finding] {
        do throws(EngineError) {
            guard let tls = try self.load(configuration), let path = configuration.http?.tls?.certificate else {
                return []
            }
            let left = tls.expiry - Int(SystemWallClock().now.milliseconds / 1_000)
            let days = left / self.secondsPerDay
            let state = left <= 0 ? "has expired" : "expires in \(days == 0 ? "less than a day" : days.counted("day"))"
            let detail = "the certificate '\(path)' \(state)"
            return days < self.warningDays
                ? [Finding("http", .wrong, detail, remedy: "replace the file; the daemon reloads it automatically")]
                : [Finding("http", .fine, detail)]
        } catch {
            return [Finding("http", .wrong, message: error.message)]
        }
    }
}
