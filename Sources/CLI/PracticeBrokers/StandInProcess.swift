// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import Synchronization

/// Runs a stand-in broker, controller or combined node as the only work of a process.
package enum StandInProcess {
    /// Blocks until SIGTERM has stopped the server, and throws if the server exits by itself.
    package static func run(_ setting: StandInSetting) throws(BrokerHall.Refusal) {
        final class Ending: Sendable {
            let signal = DispatchSemaphore(value: 0)
            let failure = Mutex<String?>(nil)
        }
        let ending = Ending()
        signal(SIGTERM, SIG_IGN)
        let source = DispatchSource.makeSignalSource(signal: SIGTERM, queue: .global())
        source.setEventHandler { ending.signal.signal() }
        source.resume()
        defer { source.cancel() }

        var controller: PracticeController?
        if setting.voters[setting.id] != nil {
            controller = try PracticeController(setting)
        }
        defer { controller?.stop() }
        var broker: PracticeBroker?
        if setting.places[setting.id] != nil || controller == nil {
            broker = try PracticeBroker(setting) { reason in
                ending.failure.withLock { $0 = reason }
                ending.signal.signal()
            }
        }
        ending.signal.wait()
        broker?.stop()
        if let reason = ending.failure.withLock({ $0 }) {
            throw BrokerHall.Refusal(description: reason)
        }
    }
}
