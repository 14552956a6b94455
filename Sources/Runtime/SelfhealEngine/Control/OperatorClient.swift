// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import ControlSocket
import RunCore
import RunStorage
import RunVocabulary
import SQLiteStorage
package import SelfhealConfiguration
package import SocketAPI

/// Brings what an operator says to a run: through the engine that holds the store, or into the store when nobody does.
package struct OperatorClient: Sendable {
    let configuration: SelfhealConfiguration
    let patience: Duration
    private let notice: Duration
    private let onDelay: @Sendable (String) -> Void

    /// An engine may take as long as `patience`; after `notice`, `onDelay` is told once who has not answered yet.
    package init(
        configuration: SelfhealConfiguration,
        patience: Duration = .seconds(30),
        notice: Duration = .seconds(3),
        onDelay: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.configuration = configuration
        self.patience = patience
        self.notice = notice
        self.onDelay = onDelay
    }

    package func send(_ request: OperatorRequest) async throws(EngineError) -> OperatorAnswer {
        if let answer = try await self.ask(request) {
            return answer
        }
        return try await self.sendToStore(request)
    }

    /// A freeze without an engine is written down for the next one.
    package func send(_ request: DaemonRequest) async throws(EngineError) -> OperatorAnswer {
        if let answer = try await self.ask(request) {
            return answer
        }
        if case .why = request {
            return .refused(ControlFailure.noDaemon.text)
        }
        do {
            let store = try SQLiteStore.open(folder: self.configuration.storeFolder, mode: .engine)
            let answer = try await OperatorAnswer {
                try await FreezeStore(store: store).perform(request, as: self.configuration.localPrincipal)
            }
            await store.close()
            return answer
        } catch {
            throw EngineError(describing: error)
        }
    }

    /// Asks the engine for a run, and tells `hear` of it until its end, or until that has heard enough.
    ///
    /// - Returns: whether an engine was there to be asked.
    package func follow(_ request: StartRunRequest, _ hear: (RunProgress) throws -> Bool) async throws -> Bool {
        guard let client = try self.connect() else {
            return false
        }
        defer { client.close() }
        let body = try JSONEncoding.encode(request).bytes
        for try await reply in try await client.stream(body, timeout: self.patience) {
            let news: RunProgress = try JSONDecoding.decode(from: JSON(parsing: reply))
            guard try hear(news) else {
                break
            }
        }
        return true
    }

    /// The log of the engine that runs, a line at a time.
    ///
    /// - Throws: ``EngineError`` when none runs, or when it ends.
    package func readLog(
        _ request: LogRequest,
        _ body: (String) -> Void
    ) async throws(EngineError) {
        do {
            let path = "\(self.configuration.storeFolder)/\(Engine.socketName)"
            let client = try ControlClient.connect(path: path)
            defer { client.close() }
            let request = try JSONEncoding.encode(request).bytes
            for try await line in try await client.stream(request, timeout: self.patience) {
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

    /// Nothing when no engine listens.
    private func connect() throws(EngineError) -> ControlClient? {
        do throws(ControlError) {
            let path = "\(self.configuration.storeFolder)/\(Engine.socketName)"
            return try ControlClient.connect(path: path, limits: .engine)
        } catch {
            switch error.code {
            case .noEngine, .staleSocket: return nil
            default: throw EngineError(error.message)
            }
        }
    }

    /// Nothing when no engine is there to answer.
    private func ask(_ request: some Encodable & Sendable) async throws(EngineError) -> OperatorAnswer? {
        guard let client = try self.connect() else {
            return nil
        }
        defer { client.close() }
        let engine = self.engine
        let alarm = Task { [notice = self.notice, patience = self.patience, onDelay = self.onDelay] in
            try await Task.sleep(for: notice, clock: .continuous)
            onDelay("\(engine) has not responded yet; waiting up to \(patience.components.seconds) seconds")
        }
        defer { alarm.cancel() }
        do {
            let body = try JSONEncoding.encode(request).bytes
            let reply = try await client.request(body, timeout: self.patience)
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

    /// Who should answer, for people.
    private var engine: String {
        let process = StoreStatus.engine(ofStoreIn: self.configuration.storeFolder)
        return process.map { "the engine, process \($0)," } ?? "the engine"
    }

    private func sendToStore(_ request: OperatorRequest) async throws(EngineError) -> OperatorAnswer {
        do {
            let store = try SQLiteStore.open(folder: self.configuration.storeFolder, mode: .engine)
            let run = RunID(try await store.findRun(request.run).id)
            let desk = OperatorService(configuration: self.configuration)
            var answer = try await OperatorAnswer {
                try await desk.perform(
                    request,
                    as: self.configuration.localPrincipal,
                    on: StoredRun(id: run, store: store)
                )
            }
            let isOver = try await StoredRun(id: run, store: store).machine().outcome
            await store.close()
            if answer.isDone, answer.digest == nil {
                answer.text +=
                    isOver.map { "; it has ended: \($0.rawValue)" }
                    ?? "; no engine is running; continue the run with 'selfheal resume \(run)'"
            }
            return answer
        } catch {
            throw EngineError(describing: error)
        }
    }
}
