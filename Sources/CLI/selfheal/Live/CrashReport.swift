// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Lets a daemon that crashes page, by running its own command line once more with ``option``.
///
/// The handler may call few functions, so everything is prepared beforehand.
enum CrashReport {
    static let option = "ended-by"

    private static let signals = [SIGSEGV, SIGBUS, SIGILL, SIGTRAP, SIGFPE, SIGABRT]

    private struct Prepared {
        let signal: Int32
        let arguments: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>
        /// The handler of the Swift runtime, which prints the backtrace.
        var earlier = sigaction()
    }

    // It is written before the handlers exist, and only read afterwards.
    nonisolated(unsafe) private static var prepared: [Prepared] = []

    static func install() {
        self.prepared = self.signals.map { number in
            let words = CommandLine.arguments + ["--\(self.option)", String(cString: strsignal(number))]
            let arguments = UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>.allocate(capacity: words.count + 1)
            arguments.initialize(from: words.map { strdup($0) } + [nil], count: words.count + 1)
            var entry = Prepared(signal: number, arguments: arguments)
            sigaction(number, nil, &entry.earlier)
            return entry
        }
        var action = sigaction()
        action.__sigaction_handler.sa_handler = { CrashReport.receive($0) }
        action.sa_flags = SA_ONSTACK
        for number in self.signals {
            sigaction(number, &action, nil)
        }
    }

    private static func receive(_ number: Int32) {
        for var entry in self.prepared where entry.signal == number {
            var child: pid_t = 0
            if posix_spawn(&child, "/proc/self/exe", nil, nil, entry.arguments, environ) == 0 {
                while waitpid(child, nil, 0) < 0, errno == EINTR {}
            }
            sigaction(number, &entry.earlier, nil)
            var own = sigset_t()
            sigaddset(&own, number)
            pthread_sigmask(SIG_UNBLOCK, &own, nil)
            raise(number)
            // The runtime's handler returns, which ends the process only if the fault recurs.
            Glibc.signal(number, SIG_DFL)
            raise(number)
        }
    }
}
