// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlSocket
import OIDCClient
import RunStorage
package import SelfhealConfiguration
package import SelfhealEngine
import SocketAPI
import Synchronization

/// Serves the operators of one engine: it identifies them, checks their permissions and audits their requests.
///
/// It listens on the store's unix socket, and the daemon also offers it over HTTP and to Slack.
package final class ControlService: Sendable {
    /// The parts that only a daemon has; a closure directly in a `Mutex` would gain a thunk with each access.
    struct Hooks {
        var logReader: LogReader?
        var debugResponder: DebugResponder?
        var diagnoser: LiveDiagnoser?
        var setup: DaemonSetup?
    }

    package static let socketName = "control.sock"

    package let engine: Engine
    let accessLog: AccessLog
    let credentials: CredentialService
    let oidc: OIDCClient
    let keyedStarts: KeyedStarts
    let changeFeed = ChangeFeed()
    let runViews = RunViewCache()
    /// A voter's answer is predicted from the run's state, which another vote must not change in between.
    let votes = RunTurns()
    let verifier = BackgroundVerifier()
    let simulator = BackgroundSimulator()
    /// The number of slow reading requests in progress.
    let slowReads = Atomic(0)
    let downloads = DownloadBudget()
    let runSubjects = RunSubjects()
    let hooks = Mutex(Hooks())
    private let server: Mutex<ControlServer?> = Mutex(nil)

    /// Starts listening on the socket of an engine's store; ``close()`` then closes the engine too.
    package init(_ engine: Engine) throws(EngineError) {
        self.engine = engine
        self.accessLog = AccessLog(engine.auditTrail)
        self.credentials = CredentialService(accessLog: self.accessLog)
        self.oidc = OIDCClient(over: engine.transfer)
        self.keyedStarts = KeyedStarts(store: engine.store)
        do {
            try self.listen()
        } catch let error as OperatorGroup.Failure {
            throw EngineError(error.description)
        } catch {
            throw EngineError("the engine cannot open its control socket: \(EngineError(describing: error).message)")
        }
    }

    /// Opens an engine on the configured store of either kind, and serves it.
    ///
    /// `exit` is called with the reason if the lease of a shared store ends, and must end the process.
    package static func open(
        _ configuration: SelfhealConfiguration,
        upgrade: StoreUpgrade,
        exit: @escaping @Sendable (_ reason: String) -> Void
    ) async throws(EngineError) -> ControlService {
        let engine = try await Engine.openConfigured(configuration, upgrade: upgrade, exit: exit)
        do {
            return try ControlService(engine)
        } catch {
            await engine.close()
            throw error
        }
    }

    private func listen() throws {
        let directory = self.configuration.storeDirectory
        let server = try ControlServer.start(path: "\(directory)/\(Self.socketName)", limits: .engine) {
            [weak self] request, peer in
            guard let self else {
                return .single([])
            }
            let principal = self.configuration.principal(unixUser: peer.userName, uid: peer.uid)
            return await SocketAPI(self.auditedControl, as: principal).reply(to: request.body)
        }
        self.server.withLock { $0 = server }
        if let group = self.configuration.storeGroup {
            try OperatorGroup.admit(group, to: directory, socket: Self.socketName)
        }
    }

    /// Stops listening, and closes the engine.
    package func close() async {
        // The server waits for pending replies, so the operator whose request ended the run still gets one.
        await self.server.withLock { $0.take() }?.stop()
        await self.accessLog.storeCounts(at: self.accessLog.trail.now, isStopping: true)
        await self.engine.close()
    }

    /// Discards what can be computed again, here and in the engine.
    package func shedCaches() async {
        self.runViews.removeAll()
        await self.verifier.removeCachedReports()
        self.engine.shedCaches()
    }

    var configuration: SelfhealConfiguration {
        self.engine.configuration
    }

    var store: any Store {
        self.engine.store
    }
}
