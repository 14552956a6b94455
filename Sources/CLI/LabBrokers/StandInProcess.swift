// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import Synchronization

/// Runs a stand-in broker, controller or combined node as the only work of a process.
package enum StandInProcess {
    /// Blocks until SIGTERM has stopped the server, and throws if the server exits by itself.
    package static func run(_ setting: StandInSetting) throws(BrokerRegistry.Refusal) {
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

        var controller: LabController?
        if setting.voters[setting.id] != nil {
            controller = try LabController(setting)
        }
        defer { controller?.stop() }
        var broker: LabBroker?
        if setting.places[setting.id] != nil || controller == nil {
            broker = try LabBroker(setting) { reason in
                ending.failure.withLock { $0 = reason }
                ending.signal.signal()
            }
        }
        ending.signal.wait()
        broker?.stop()
        if let reason = ending.failure.withLock({ $0 }) {
            throw BrokerRegistry.Refusal(description: reason)
        }
    }
}
