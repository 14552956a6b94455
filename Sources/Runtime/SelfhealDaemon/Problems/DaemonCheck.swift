// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import ControlSocket
package import Doctor
import Leadership
import RunVocabulary
package import SelfhealConfiguration
import SelfhealEngine
import SocketAPI

/// Asks the daemon and the list of instances for their state, for `doctor`.
package enum DaemonCheck {
    private static let timeLimit = Milliseconds.seconds(10)

    /// Returns no finding if no daemon was ever started.
    package static func findings(in configuration: SelfhealConfiguration) async -> [Finding] {
        let local = await self.askDaemon(configuration)
        guard configuration.storePostgres != nil else {
            if let local {
                return local
            }
            return await StoreState(configuration: configuration).hasHadDaemon() ? [self.stopped] : []
        }
        // The store's own check reports a database that cannot be read.
        let view = try? await StoreAccess.clusterControl(configuration).status()
        return (local ?? []) + (view.map { self.findings(in: $0, configuration.highAvailability) } ?? [])
    }

    private static let stopped = Finding(
        "daemon",
        .wrong,
        "no daemon is running, so nothing is monitored or healed",
        remedy: "see the daemon's log for the reason, and start it again with 'selfheal serve' or the service manager"
    )

    private static func findings(in view: InstanceView, _ settings: HighAvailabilitySettings) -> [Finding] {
        guard view.instances.contains(where: \.isAlive) else {
            return view.instances.isEmpty ? [] : [self.stopped]
        }
        let remedy = "start it, or remove it from 'high_availability.cluster.nodes'"
        let listed = settings.nodes.map(\.id)
        let missing = view.missing(among: listed).map {
            Finding("daemon", .wrong, "instance \($0) is down", remedy: remedy)
        }
        // Without a list, an instance may have been replaced by one with another name.
        let former = view.missing(among: listed.isEmpty ? view.instances.map(\.id) : []).map {
            Finding("daemon", .note, "instance \($0.printable) is down, or has been replaced")
        }
        let different = view.differenceTexts.map {
            Finding(
                "daemon",
                .wrong,
                "instance \($0.printable)",
                remedy: "give every instance the same configuration and runbooks"
            )
        }
        return missing + former + different
    }

    /// Returns `nil` if no daemon listens on this machine.
    private static func askDaemon(_ configuration: SelfhealConfiguration) async -> [Finding]? {
        do {
            let path = "\(configuration.storeDirectory)/\(ControlService.socketName)"
            let client = try ControlClient.connect(path: path, limits: .engine)
            defer { client.close() }
            let request = try JSONEncoding.encode(DaemonRequest.debug(.health)).bytes
            let reply = try await client.request(request, timeout: self.timeLimit.duration)
            let answer: OperatorAnswer = try JSONDecoding.decode(from: JSON(parsing: reply))
            guard answer.isDone else {
                // A command such as `selfheal run` holds the store.
                return answer.text == ControlFailure.noDaemon.text ? nil : [self.unknown(answer.text)]
            }
            return answer.text.split(separator: "\n").map { Finding("daemon", .wrong, String($0)) }
        } catch let error as ControlError where [.noEngine, .staleSocket].contains(error.code) {
            return nil
        } catch let error as ControlError where error.code == .timedOut {
            let remedy = "see its log, check the disk of the store, and restart it; unfinished runs then continue"
            return [
                Finding(
                    "daemon",
                    .wrong,
                    "the daemon hangs: it did not answer within \(self.timeLimit)",
                    remedy: remedy
                )
            ]
        } catch {
            return [self.unknown(EngineError(describing: error).message)]
        }
    }

    private static func unknown(_ reason: String) -> Finding {
        Finding("daemon", .unknown, "its health could not be determined: \(reason)")
    }
}
