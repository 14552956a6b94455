// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary
package import SelfhealConfiguration
import Synchronization

/// The current log level and the timings of subsystems, which operators can switch while the daemon runs.
///
/// While both are off, an instrumented path costs one atomic load.
package final class DebugControls: Sendable {
    package enum Subsystem: String, CaseIterable, Sendable {
        /// The daemon's health checks.
        case healthChecks = "health_checks"
        /// The evaluation of health and triggers.
        case monitor = "monitor"
        case journal = "journal"
        case commands = "commands"
        case requests = "requests"
        /// The probes of runs.
        case probes = "probes"
        case notifications = "notifications"
        case http = "http"
        case control = "control"
    }

    /// The elapsed time of a subsystem's operations, which may overlap and includes waiting.
    package struct Timing: Hashable, Sendable {
        package var count = 0
        package var total = Duration.zero
        package var longest = Duration.zero

        package init() {}
    }

    /// A temporary change of the configured settings.
    package struct Override: Hashable, Sendable {
        package var level: LogSettings.Level?
        package var isProfiling: Bool?
        package var until: Instant

        package init(level: LogSettings.Level?, isProfiling: Bool?, until: Instant) {
            (self.level, self.isProfiling, self.until) = (level, isProfiling, until)
        }
    }

    package typealias Sink = @Sendable (LogSettings.Level, _ event: String, _ message: String, [JSONMember]) -> Void

    private struct State {
        var configured: LogSettings
        var temporary: Override?
        var sink: Sink?
        var timings: [Subsystem: Timing] = [:]

        var level: LogSettings.Level { self.temporary?.level ?? self.configured.level }
        var isProfiling: Bool { self.temporary?.isProfiling ?? self.configured.isProfiling }
    }

    private let state: Mutex<State>
    /// Whether anything is measured or logged.
    private let isActive = Atomic(false)

    init(_ settings: LogSettings) {
        self.state = Mutex(State(configured: settings))
    }

    package var level: LogSettings.Level { self.state.withLock { $0.level } }
    package var isProfiling: Bool { self.state.withLock { $0.isProfiling } }
    package var temporary: Override? { self.state.withLock { $0.temporary } }
    /// The totals of the time in which profiling was on.
    package var timings: [Subsystem: Timing] { self.state.withLock { $0.timings } }

    /// Starts logging and measuring, which only a daemon does; `sink` must not block.
    package func attach(_ sink: @escaping Sink) {
        self.change { $0.sink = sink }
    }

    func configure(_ settings: LogSettings) {
        self.change { $0.configured = settings }
    }

    package func set(_ temporary: Override?) {
        self.change { $0.temporary = temporary }
    }

    /// Ends the override if its time is over, and returns whether it did.
    package func expire(at moment: Instant) -> Bool {
        var hasExpired = false
        self.change { state in
            hasExpired = state.temporary.map { $0.until <= moment } ?? false
            state.temporary = hasExpired ? nil : state.temporary
        }
        return hasExpired
    }

    private func change(_ body: (inout State) -> Void) {
        self.state.withLock { state in
            body(&state)
            self.isActive.store(state.sink != nil && (state.isProfiling || state.level < .info), ordering: .relaxed)
        }
    }

    /// Returns the start of an operation, or `nil` if nothing is measured or logged.
    package func begin() -> ContinuousClock.Instant? {
        self.isActive.load(ordering: .relaxed) ? .now : nil
    }

    /// Counts an operation, and returns its duration.
    @discardableResult
    package func end(_ subsystem: Subsystem, since start: ContinuousClock.Instant) -> Duration {
        let duration = ContinuousClock.now - start
        self.state.withLock { state in
            guard state.isProfiling else {
                return
            }
            var timing = state.timings[subsystem] ?? Timing()
            timing.count += 1
            timing.total += duration
            timing.longest = max(timing.longest, duration)
            state.timings[subsystem] = timing
        }
        return duration
    }

    /// Logs an entry if the current level includes it, with the operation's duration if there is one.
    package func log(
        _ level: LogSettings.Level,
        _ event: String,
        _ message: @autoclosure () -> String,
        _ fields: @autoclosure () -> KeyValuePairs<String, String?>,
        took duration: Duration? = nil
    ) {
        guard let sink = self.state.withLock({ $0.level <= level ? $0.sink : nil }) else {
            return
        }
        var members = fields().compactMap { field in field.value.map { JSONMember(field.key, .string($0)) } }
        guard let duration else {
            return sink(level, event, message(), members)
        }
        members.append(JSONMember("duration_ms", .double(duration.roundedMilliseconds)))
        sink(level, event, "\(message()) (\(duration.roundedMilliseconds)ms)", members)
    }
}

extension Duration {
    /// The number of milliseconds, with two decimal places.
    package var roundedMilliseconds: Double {
        Double(Int64(self / .microseconds(10))) / 100
    }
}
