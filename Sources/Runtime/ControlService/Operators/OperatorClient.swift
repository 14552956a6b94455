// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Backups
package import ControlAPI
import ControlSocket
import RunCore
import RunStorage
import RunVocabulary
import SQLiteStorage
package import SelfhealConfiguration
package import SelfhealEngine
package import SocketAPI

/// Delivers an operator's request through the running engine, or directly to the store if there is none.
package struct OperatorClient: Sendable {
    let configuration: SelfhealConfiguration
    let timeLimit: Duration
    private let notice: Duration
    let onDelay: @Sendable (String) -> Void

    /// Creates a client that waits up to `timeLimit` for the engine.
    ///
    /// After `notice`, `onDelay` is called once with the engine's description. It also gets the messages about a
    /// migration of the store.
    package init(
        configuration: SelfhealConfiguration,
        timeLimit: Duration = .seconds(30),
        notice: Duration = .seconds(3),
        onDelay: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.configuration = configuration
        self.timeLimit = timeLimit
        self.notice = notice
        self.onDelay = onDelay
    }

    package func send(_ request: OperatorRequest) async throws(EngineError) -> OperatorAnswer {
        try await self.deliver(request) { () throws(EngineError) in try await self.sendToStore(request) }
    }

    /// Sends a request to the running engine, and returns `nil` if there is none.
    package func sendToEngine(_ request: OperatorRequest) async throws(EngineError) -> OperatorAnswer? {
        if let answer = try await self.ask(request) {
            return answer
        }
        return await self.waitForDaemon() ? try await self.ask(request) : nil
    }

    /// Sends a request.
    ///
    /// Without an engine, a freeze or a hold is persisted for the next one.
    package func send(_ request: DaemonRequest) async throws(EngineError) -> OperatorAnswer {
        try await self.deliver(request) { () throws(EngineError) in try await self.sendToStore(request) }
    }

    private func sendToStore(_ request: DaemonRequest) async throws(EngineError) -> OperatorAnswer {
        switch request {
        case .why, .status, .closeProblem, .debug: return .refused(ControlFailure.noDaemon.text)
        default: break
        }
        return try await self.askStore(request) { log in
            let principal = self.configuration.localPrincipal
            if case .maintenance(let request) = request {
                let holds = HoldStore(
                    store: log.trail.store,
                    inventory: self.configuration.spanningInventory,
                    audit: log.trail
                )
                let silences = SilenceKeeper(holds, of: log.trail.store)
                return try await MaintenanceService(
                    holds: holds,
                    silences: silences,
                    configuration: self.configuration,
                    watched: nil
                )
                .perform(request, as: principal)
            }
            try principal.requireFreezePermission(for: request, in: self.configuration)
            let freezes = FreezeStore(store: log.trail.store, audit: log.trail)
            return try await freezes.perform(request, by: principal.name, in: self.configuration)
        }
    }

    /// Sends a request about credentials, which works without an engine too.
    package func send(_ request: CredentialRequest) async throws(EngineError) -> OperatorAnswer {
        try await self.deliver(request) { () throws(EngineError) in try await self.sendToStore(request) }
    }

    private func sendToStore(_ request: CredentialRequest) async throws(EngineError) -> OperatorAnswer {
        try await self.askStore(request) { log in
            try await CredentialService(accessLog: log).perform(
                request,
                as: self.configuration.localPrincipal,
                in: self.configuration
            )
        }
    }

    /// Asks the running engine for a document.
    ///
    /// - Throws: ``ControlFailure/noDaemon`` if no engine is running, and a refusal if its socket is closed to this user.
    package func read(_ request: ReadRequest) async throws(ControlFailure) -> Document {
        let answer: OperatorAnswer
        do {
            let path = "\(self.configuration.storeDirectory)/\(ControlService.socketName)"
            let client = try ControlClient.connect(path: path, limits: .engine)
            defer { client.close() }
            let reply = try await client.request(
                JSONEncoding.encode(ReadMessage(request)).bytes,
                timeout: self.timeLimit
            )
            answer = try JSONDecoding.decode(from: JSON(parsing: reply, limits: .ofStoredData))
        } catch let error as ControlError where [.noEngine, .staleSocket].contains(error.code) {
            throw .noDaemon
        } catch let error as ControlError where error.code == .forbidden {
            throw ControlFailure(.forbidden, error.message)
        } catch {
            throw ControlFailure(describing: error)
        }
        guard let document = answer.document else {
            throw answer.failure ?? ControlFailure(.unavailable, answer.text)
        }
        return document
    }

    private func askStore(
        _ request: some AuditedRequest,
        _ body: (AccessLog) async throws -> ControlResult
    ) async throws(EngineError) -> OperatorAnswer {
        do {
            return try await StoreAccess.using(self.configuration, for: .writing, upgrade: self.upgrade) { store in
                let log = AccessLog(try AuditTrail(store: store, configuration: self.configuration))
                return try await OperatorAnswer {
                    try await log.recording(request, by: self.configuration.localPrincipal) { try await body(log) }
                }
            }
        } catch {
            throw EngineError(describing: error)
        }
    }

    /// Requests a run, and passes its progress to `onUpdate` until it ends or `onUpdate` returns `false`.
    ///
    /// - Returns: Whether an engine was running.
    package func follow(_ request: StartRunRequest, _ onUpdate: (RunProgress) throws -> Bool) async throws -> Bool {
        guard let client = try self.connect() else {
            return false
        }
        defer { client.close() }
        let body = try JSONEncoding.encode(request).bytes
        for try await reply in try await client.stream(body, timeout: self.timeLimit) {
            let update: RunProgress = try JSONDecoding.decode(from: JSON(parsing: reply, limits: .ofStoredData))
            guard try onUpdate(update) else {
                break
            }
        }
        return true
    }

    /// Reads the running engine's log line by line.
    ///
    /// - Throws: ``EngineError`` if no engine is running, or if it exits.
    package func readLog(
        _ request: LogRequest,
        _ body: (String) -> Void
    ) async throws(EngineError) {
        do {
            let path = "\(self.configuration.storeDirectory)/\(ControlService.socketName)"
            let client = try ControlClient.connect(path: path)
            defer { client.close() }
            let request = try JSONEncoding.encode(request).bytes
            for try await line in try await client.stream(request, timeout: self.timeLimit) {
                if line.first == UInt8(ascii: "\""), let refusal = try? JSON(parsing: line).stringValue {
                    throw EngineError(refusal, isAnswer: true)
                }
                body(String(decoding: line, as: UTF8.self))
            }
        } catch let error as ControlError where [.noEngine, .staleSocket].contains(error.code) {
            throw EngineError(
                "\(error.message); earlier log lines are in the daemon's standard output or log file",
                isAnswer: true
            )
        } catch {
            throw EngineError(describing: error)
        }
    }

    /// Returns `nil` if no engine is listening.
    private func connect() throws(EngineError) -> ControlClient? {
        do throws(ControlError) {
            let path = "\(self.configuration.storeDirectory)/\(ControlService.socketName)"
            return try ControlClient.connect(path: path, limits: .engine)
        } catch {
            switch error.code {
            case .noEngine, .staleSocket: return nil
            default: throw EngineError(error.message)
            }
        }
    }

    /// Returns `nil` if no engine is running.
    func ask(_ request: some Encodable & Sendable) async throws(EngineError) -> OperatorAnswer? {
        guard let client = try self.connect() else {
            return nil
        }
        defer { client.close() }
        let engine = self.engine
        let alarm = Task { [notice = self.notice, timeLimit = self.timeLimit, onDelay = self.onDelay] in
            try await Task.sleep(for: notice, clock: .continuous)
            onDelay("\(engine) has not responded yet; waiting up to \(timeLimit.components.seconds) seconds")
        }
        defer { alarm.cancel() }
        do {
            let body = try JSONEncoding.encode(request).bytes
            let reply = try await client.request(body, timeout: self.timeLimit)
            return try JSONDecoding.decode(from: JSON(parsing: reply))
        } catch let error as ControlError where error.code == .timedOut {
            throw EngineError(
                "\(engine) did not respond, but may have received the request; check with 'selfheal show', "
                    + "which reads the store directly. If the engine hangs, stop its process and continue its runs "
                    + "with 'selfheal resume'"
            )
        } catch {
            throw EngineError(describing: error)
        }
    }

    private var upgrade: StoreUpgrade {
        StoreUpgrade { self.onDelay($1) }
    }

    /// A description of the engine for messages.
    private var engine: String {
        let process = StoreStatus.engine(ofStoreIn: self.configuration.storeDirectory)
        return process.map { "the engine, process \($0)," } ?? "the engine"
    }

    private func sendToStore(_ request: OperatorRequest) async throws(EngineError) -> OperatorAnswer {
        do {
            return try await StoreAccess.using(self.configuration, for: .writing, upgrade: self.upgrade) { store in
                let run = RunID(try await store.findRun(request.run).id)
                let audit = try AuditTrail(store: store, configuration: self.configuration)
                let log = AccessLog(audit)
                let credentials = CredentialService(accessLog: log)
                let stored = StoredRun(id: run, audit: audit, configuration: self.configuration)
                if case .vote = request {
                    try await credentials.applyRemovals(of: self.configuration)
                }
                let operatorService = OperatorService(
                    configuration: try await credentials.addingGroups(to: self.configuration),
                    acknowledge: PendingPages(audit: audit, dispatcher: nil).acknowledge,
                    withdrawn: credentials.withdrawnApprovals
                )
                let principal = self.configuration.localPrincipal
                var answer = try await OperatorAnswer {
                    try await log.recording(request, by: principal) {
                        try await operatorService.perform(request, as: principal, on: stored)
                    }
                }
                if answer.isDone, answer.digest == nil, request.operation != "pause" {
                    let isOver = try await store.findRun(run.text).outcome
                    answer.text +=
                        isOver.map { "; it has ended: \($0)" }
                        ?? "; no engine is running; continue the run with 'selfheal resume \(run)'"
                }
                return answer
            }
        } catch {
            throw EngineError(describing: error)
        }
    }
}
