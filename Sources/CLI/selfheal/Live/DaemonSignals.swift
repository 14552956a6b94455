// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlService
import Dispatch
import Glibc
import SelfhealDaemon
import SelfhealEngine
import Synchronization

/// Exits on SIGINT and SIGTERM, and requests a reload on SIGHUP.
///
/// The journal is durable before any effect, so exiting at any time is as safe as a crash. The checkpoint only makes
/// `selfheal.db` complete without its write-ahead log, and releasing the lease only speeds up the takeover.
final class DaemonSignals: Sendable {
    /// The longest that a stop waits for the store.
    private static let stopSeconds = 5
    private static let stopSignals = [SIGINT, SIGTERM]

    /// Carries each signal's number from the handler, which may do little else, to a queue.
    private static let pipe: (reading: Int32, writing: Int32) = {
        var ends: [Int32] = [-1, -1]
        let type = SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
        let status = socketpair(AF_UNIX, Int32(type), 0, &ends)
        precondition(status == 0, "a starting daemon has two free descriptors")
        return (ends[0], ends[1])
    }()

    private let manager: SystemdNotifier
    private let log: LogBuffer
    private let control = Mutex<ControlService?>(nil)
    private let source = Mutex(DispatchSource.makeReadSource(fileDescriptor: DaemonSignals.pipe.reading))

    init(manager: SystemdNotifier, log: LogBuffer, reload: @escaping @Sendable () -> Void) {
        (self.manager, self.log) = (manager, log)
        self.source.withLock { source in
            source.setEventHandler {
                var number: Int32 = 0
                while read(Self.pipe.reading, &number, MemoryLayout<Int32>.size) > 0 {
                    number == SIGHUP ? reload() : self.stop()
                }
            }
            source.resume()
        }
        // Dispatch's signal sources start listening later, and report too late to prevent a restart.
        var action = sigaction()
        action.__sigaction_handler.sa_handler = { DaemonSignals.receive($0) }
        action.sa_flags = SA_RESTART
        for number in Self.stopSignals + [SIGHUP] {
            sigaction(number, &action, nil)
        }
    }

    func attach(_ control: ControlService) {
        self.control.withLock { $0 = control }
    }

    /// Lets a stop signal end the next program before that has handlers of its own.
    static func prepareForExec() {
        for number in self.stopSignals {
            signal(number, SIG_DFL)
        }
        signal(SIGHUP, SIG_IGN)
    }

    /// Runs in a signal handler.
    private static func receive(_ number: Int32) {
        let savedErrno = errno
        var number = number
        if number != SIGHUP {
            Reexecution.prevent()
        }
        _ = write(self.pipe.writing, &number, MemoryLayout<Int32>.size)
        errno = savedErrno
    }

    private func stop() {
        self.manager.send("STOPPING=1")
        guard let control = self.control.withLock({ $0 }) else {
            return self.exit(checkpointFailure: nil)
        }
        Terminal.printMessage(
            "the daemon is stopping; the next 'selfheal serve' or 'selfheal resume' continues unfinished runs"
        )
        let isShared = control.engine.instances != nil
        control.checkpoint { failure in
            guard isShared else {
                return self.exit(checkpointFailure: failure)
            }
            Task {
                await control.engine.releaseLease()
                self.exit(checkpointFailure: nil)
            }
        }
        DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(Self.stopSeconds)) {
            self.exit(checkpointFailure: isShared ? nil : "it took more than \(Self.stopSeconds) seconds")
        }
    }

    private func exit(checkpointFailure failure: String?) {
        if let failure {
            Terminal.printMessage("the store was not checkpointed (\(failure)); keep selfheal.db-wal with selfheal.db")
        }
        self.log.flush(within: .seconds(1))
        _exit(0)
    }
}
