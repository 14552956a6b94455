// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CronCalendar
import Glibc
package import RunPlan
package import WatchSettings

/// The system's database of time zones.
package enum SystemZones {
    private static let directory = "/usr/share/zoneinfo"
    private static let nameLimit = 64

    private struct NoZone: Error {
        let reason: String
    }

    package static func knows(_ name: String) -> Bool {
        (try? self.rules(of: name)) != nil
    }

    package static func zone(named name: String) -> PlanZone? {
        (try? self.rules(of: name)).map { PlanZone(name: name, periods: $0.periods(in: PlanZone.span)) }
    }

    /// Returns a zone's offset in seconds east of UTC at a Unix time.
    package static func offset(of name: String, at seconds: Int64) -> Int64? {
        (try? self.rules(of: name))?.offset(at: seconds)
    }

    /// Loads the zones of these runbooks and maintenance windows, omitting any that cannot be read.
    package static func book(for plans: [Plan], _ settings: MonitorSettings) -> [String: ZoneRules] {
        let times = plans.flatMap { $0.alerts ?? [] }.filter { $0.kind == .cron }
        let names = Set(times.map(\.timezone) + settings.maintenance.map(\.timezone))
        return Dictionary(
            uniqueKeysWithValues: names.compactMap { name in (try? self.rules(of: name)).map { (name, $0) } }
        )
    }

    package static func rules(of name: String) throws -> ZoneRules {
        guard name != "UTC" else {
            return .utc
        }
        let parts = name.split(separator: "/", omittingEmptySubsequences: false)
        guard name.utf8.count <= self.nameLimit, parts.allSatisfy({ !$0.isEmpty && !$0.hasPrefix(".") }),
            !name.utf8.contains(0)
        else {
            throw NoZone(reason: "unknown time zone")
        }
        return try ZoneRules(name: name, file: self.bytes(at: "\(self.directory)/\(name)"))
    }

    private static func bytes(at path: String) throws(NoZone) -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw NoZone(reason: String(cString: strerror(errno)))
        }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: ZoneRules.fileLimit + 1)
        var count = 0
        while count < bytes.count {
            let step = bytes.withUnsafeMutableBytes { buffer in
                read(descriptor, buffer.baseAddress?.advanced(by: count), buffer.count - count)
            }
            if step < 0, errno == EINTR {
                continue
            }
            guard step >= 0 else {
                throw NoZone(reason: String(cString: strerror(errno)))
            }
            guard step > 0 else {
                break
            }
            count += step
        }
        return Array(bytes.prefix(count))
    }
}
