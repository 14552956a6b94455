// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Glibc

/// Handles signals while the user follows a run.
///
/// The first Ctrl-C cancels the run. A second Ctrl-C or SIGTERM exits this process and leaves the run as it is.
final class Interrupts: @unchecked Sendable {
    /// The number of interrupts.
    ///
    /// Only accessed on the signal's queue.
    private var count = 0

    /// Handles signals until the returned sources are cancelled.
    ///
    /// `cancel` cancels the run and returns a status message. `leave` returns the message to print on detaching.
    static func listen(
        cancel: @escaping @Sendable () async -> String,
        leave: @escaping @Sendable () -> String
    ) -> [any DispatchSourceSignal] {
        [SIGINT, SIGTERM].map { number in
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number)
            let reached = Interrupts()
            source.setEventHandler {
                guard number == SIGINT, reached.next() == 1 else {
                    Terminal.printMessage("\n\(leave())")
                    // Avoid `exit`, which would tear down state that other threads are using. The journal is already on
                    // disk.
                    _exit(130)
                }
                // A user who cancels will not answer the prompt.
                Terminal.endPrompt()
                Task { Terminal.printMessage("\n\(await cancel())") }
            }
            source.resume()
            return source
        }
    }

    private func next() -> Int {
        self.count += 1
        return self.count
    }
}
