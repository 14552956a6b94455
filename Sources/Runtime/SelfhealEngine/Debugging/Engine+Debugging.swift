// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import RunCore
import RunExecutor
import RunPlan
package import RunTracing
package import RunVocabulary

/// Tracing, and the inspection of the engine itself.
extension Engine {
    /// Adds measurements to a run's ports, and tracing if it is on.
    func instrumented(
        _ dependencies: RunDriver.Dependencies,
        of run: RunID,
        _ trace: RunTrace?
    ) -> RunDriver.Dependencies {
        var dependencies = dependencies
        self.debugControls.attach(to: &dependencies, of: run)
        trace?.attach(to: &dependencies)
        return dependencies
    }

    /// Reports wrong `OTEL_*` variables, and the start and the end of failed exports; `listener` must not block.
    package func reportTracing(to listener: @escaping @Sendable (_ isProblem: Bool, _ message: String) -> Void) {
        self.traceExport.report(to: listener)
    }

    /// The state of the span exporter, or `nil` if tracing is off.
    package var tracingStatus: SpanExporter.Status? {
        self.traceExport.exporter?.status
    }

    /// Returns the id of a run's trace, or `nil` if the run is not exported.
    package func traceID(of run: RunID) -> String? {
        guard let settings = self.traceExport.settings else {
            return nil
        }
        let context = TraceContext(of: run)
        return context.isSampled(ratio: settings.ratio) ? context.text : nil
    }

    /// Discards what can be computed again, and returns free memory to the system.
    package func shedCaches() {
        self.encodingCache.removeAll()
        malloc_trim(0)
    }
}
