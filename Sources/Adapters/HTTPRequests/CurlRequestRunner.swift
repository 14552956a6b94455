// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
package import RunActions
package import RunPlan
import RunPorts
package import RunVocabulary
import SecretMasking
import SecretSources
import Synchronization

/// Sends runs' HTTP requests with libcurl.
package final class CurlRequestRunner: RequestRunner {
    /// The connect timeout.
    ///
    /// A request that never connected was not sent.
    private static let connectLimit = Milliseconds.seconds(10)
    /// The header by which the server recognizes a repeated request.
    package static let keyHeader = "Idempotency-Key"

    private struct State {
        var inProgress: [EffectID: Task<CommandReport, Never>] = [:]
        /// The stopped requests, including those that have not started yet, because tasks start in any order.
        var stopped: Set<EffectID> = []
    }

    private let transfer: CurlTransfer
    private let inventory: Inventory?
    private let secrets: ConfiguredSecrets
    private let state = Mutex(State())

    /// Makes a runner that applies the endpoints of `inventory` to each request.
    package init(transfer: CurlTransfer, inventory: Inventory? = nil, secrets: ConfiguredSecrets = ConfiguredSecrets())
    {
        self.transfer = transfer
        self.inventory = inventory
        self.secrets = secrets
    }

    package func send(_ act: Action) async -> CommandReport {
        await self.perform(act, isRepeated: false)
    }

    package func inquire(_ act: Action) async -> CommandReport {
        switch act.repeating {
        case .never:
            return CommandReport(
                .inDoubt(reason: "the engine stopped while sending it, and a request leaves no receipt")
            )
        case .guarded, .safe: return await self.perform(act, isRepeated: true)
        }
    }

    package func stop(_ effect: EffectID) async -> Bool {
        let task = self.state.withLock { state in
            state.stopped.insert(effect)
            return state.inProgress[effect]
        }
        task?.cancel()
        return task != nil
    }

    /// Sends a request.
    ///
    /// If it was already sent before an engine restart (`isRepeated`), a failure now does not make it unsent.
    private func perform(_ act: Action, isRepeated: Bool) async -> CommandReport {
        guard case .request(let request) = act.command else {
            return CommandReport(.notSent(reason: "it is not a request"))
        }
        var http = Self.http(request, of: act)
        http.isChange = act.effectClass.isMutating
        let used: [Secret<String>]
        do {
            used = try await http.apply(settingsOf: self.inventory, secrets: self.secrets)
        } catch {
            return Self.report(TransferError(.badRequest, error.message), of: act, isRepeated: isRepeated)
        }
        guard let task = self.start(http, for: act, isRepeated: isRepeated) else {
            let error = TransferError(.cancelled, "the request was cancelled")
            return Self.stopped(Self.report(error, of: act, isRepeated: isRepeated))
        }
        let report = await withTaskCancellationHandler {
            await task.value
        } onCancel: {
            task.cancel()
        }
        let wasStopped = self.state.withLock { state in
            state.inProgress[act.effect] = nil
            return state.stopped.remove(act.effect) != nil
        }
        return RunSecrets(masking: used).mask(response: wasStopped ? Self.stopped(report) : report)
    }

    /// Starts the transfer, unless the request has been stopped.
    ///
    /// A task that is started and cancelled at once may still send its request.
    private func start(_ http: HTTPRequest, for act: Action, isRepeated: Bool) -> Task<CommandReport, Never>? {
        self.state.withLock { state in
            guard state.stopped.remove(act.effect) == nil, !Task.isCancelled else {
                return nil
            }
            let task = Task { [transfer = self.transfer] in
                do throws(TransferError) {
                    return Self.report(try await transfer.performWithLogin(http), keeping: act.outputLimit)
                } catch {
                    return Self.report(error, of: act, isRepeated: isRepeated)
                }
            }
            state.inProgress[act.effect] = task
            return task
        }
    }

    private static func http(_ request: Action.Request, of act: Action) -> HTTPRequest {
        var headers = request.headers.map { HTTPHeader($0.name, $0.value) }
        if act.repeating == .guarded {
            headers.append(HTTPHeader(self.keyHeader, act.effect.text))
        }
        return HTTPRequest(
            method: request.method,
            url: request.url,
            headers: headers,
            body: request.body.map { Array($0.value.utf8) },
            timeout: .milliseconds(act.timeout.count),
            connectTimeout: .milliseconds(min(act.timeout, self.connectLimit).count),
            responseLimit: OutputLimit.range.upperBound
        )
    }

    private static func report(_ response: HTTPResponse, keeping limit: Int) -> CommandReport {
        let kept = response.body.prefix(limit)
        var report = CommandReport(
            .exited(status: response.status),
            standardOutput: String(decoding: kept, as: UTF8.self),
            isOutputCut: kept.count < response.body.count,
            headers: ResponseHeaders.lines(response.headers.map { ($0.name, $0.value) })
        )
        report.nonUTF8 = OutputText.nonUTF8(among: ["stdout": Array(kept)])
        return report
    }

    private static func report(_ error: TransferError, of act: Action, isRepeated: Bool) -> CommandReport {
        // A request that is harmless to repeat is never in doubt.
        guard act.effectClass.isMutating, act.repeating != .safe else {
            if error.code == .timedOut {
                return CommandReport(.timedOut)
            }
            return CommandReport(.exited(status: 0), standardError: error.message)
        }
        guard error.requestMayHaveArrived || isRepeated else {
            return CommandReport(.notSent(reason: error.message))
        }
        return CommandReport(.inDoubt(reason: error.message))
    }

    /// Converts the report of a stopped request.
    ///
    /// A response that arrived first is kept.
    private static func stopped(_ report: CommandReport) -> CommandReport {
        switch report.ending {
        case .notSent, .timedOut, .exited(status: 0): CommandReport(.stopped)
        case .exited, .signalled, .stopped, .inDoubt: report
        }
    }
}
