// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunTracing
import Synchronization

/// An engine's span exporter, and the messages about it for the operator.
final class TraceExport: Sendable {
    typealias Listener = @Sendable (_ isProblem: Bool, _ message: String) -> Void

    private final class Messages: Sendable {
        let listener = Mutex<Listener?>(nil)
    }

    /// `nil` if tracing is off.
    let exporter: SpanExporter?
    let settings: TraceSettings?
    private let warnings: [String]
    private let messages: Messages

    /// Reads the process's environment.
    init() {
        let (settings, warnings) = TraceSettings.read { name in getenv(name).map { String(cString: $0) } }
        let messages = Messages()
        (self.settings, self.warnings, self.messages) = (settings, warnings, messages)
        self.exporter = settings.map { settings in
            SpanExporter(settings) { problem in
                let text = problem.map { "spans are not exported: \($0)" } ?? "spans are exported again"
                messages.listener.withLock { $0 }?(problem != nil, text)
            }
        }
    }

    /// The variables that local commands do not inherit.
    var secretVariables: Set<String> {
        self.exporter == nil ? [] : TraceSettings.secretVariables
    }

    /// Reports the wrong variables now, and failed exports from now on.
    func report(to listener: @escaping Listener) {
        self.messages.listener.withLock { $0 = listener }
        for warning in self.warnings {
            listener(true, warning)
        }
    }
}
