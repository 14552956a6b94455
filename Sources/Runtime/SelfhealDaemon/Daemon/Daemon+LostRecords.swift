// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunVocabulary
import SelfhealEngine

extension Daemon {
    /// Pages for each loss through the monitor of its cluster.
    ///
    /// A loss has no end, so an operator closes the problem.
    func reportLostRecords() async {
        await self.engine.forEachKafkaLoss { home, loss in
            let monitor = self.monitors.first { $0.scope == .cluster(home) } ?? self.mainMonitor
            let name = DaemonProblem.lostRecords + (monitor.label.map { "-\($0)" } ?? "")
            let text = "\(loss) Write them again from their sources if you can, and check the consumers' offsets."
            self.log(.error, "records_lost", loss)
            monitor.inbox.yield(.event(.raised(name, .critical, message: text, at: self.now)))
        }
    }
}
