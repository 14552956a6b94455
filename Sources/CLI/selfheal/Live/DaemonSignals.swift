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

    private let manager: SystemdNotifier
    private let log: LogBuffer
    private let control = Mutex<ControlService?>(nil)
    private let sources = Mutex<[any DispatchSourceSignal]>([])

    init(manager: SystemdNotifier, log: LogBuffer, reload: @escaping @Sendable () -> Void) {
        (self.manager, self.log) = (manager, log)
        self.handle(SIGHUP, reload)
        for number in Self.stopSignals {
            self.handle(number) { self.stop() }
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

    private func handle(_ number: Int32, _ handler: @escaping @Sendable () -> Void) {
        signal(number, SIG_IGN)
        self.sources.withLock { sources in
            let source = DispatchSource.makeSignalSource(signal: number)
            source.setEventHandler(handler: handler)
            source.resume()
            sources.append(source)
        }
    }

    private func stop() {
        Reexecution.prevent()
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
