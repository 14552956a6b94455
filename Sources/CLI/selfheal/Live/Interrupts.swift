// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Glibc

/// Signals while somebody looks on at a run.
///
/// The first Ctrl-C cancels the run. The second, and SIGTERM, end this process and leave the run as it is.
final class Interrupts: @unchecked Sendable {
    /// Only the signal's own queue touches it.
    private var count = 0

    /// Listens until its sources are cancelled; `cancel` cancels the run and says what becomes of it, `leave` what there is to say when it is left.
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
                    Terminal.say("\n\(leave())")
                    // Not `exit`: it would take down what other threads are using. The journal is on disk already.
                    _exit(130)
                }
                // Who cancels answers no question.
                Terminal.endPrompt()
                Task { Terminal.say("\n\(await cancel())") }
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
