// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Glibc

/// The receipts of the engine's own machine.
struct LocalReceiptStore: Hashable, Sendable {
    let folder: String
    let term: Int64

    /// Whether the store there has seen our term, and no newer one.
    var isOurs: Bool {
        self.highestTerm == self.term
    }

    /// A term is a file whose name is the number.
    var highestTerm: Int64 {
        (ThisMachine.names(in: "\(self.folder)/.terms") ?? []).compactMap { Int64($0) }.max() ?? -1
    }

    /// What the store says of itself, which a shell would only read, too; nothing where there is none.
    ///
    /// Whether it may be used at all is looked at when something is started in it.
    var incarnation: StoreIncarnation? {
        guard let bytes = LocalReceipt.read("\(self.folder)/.incarnation", atMost: 128),
            let end = bytes.firstIndex(of: UInt8(ascii: "\n"))
        else {
            return nil
        }
        return try? StoreIncarnation(String(decoding: bytes[..<end], as: UTF8.self))
    }
}

/// Starts commands on the engine's own machine with the receipts that other hosts keep, and with no process before the command's own.
///
/// The files are those of ``ReceiptWrapper/start(_:)``, written in the same order; whatever else is asked of a receipt is asked by the shell
/// programs, here as elsewhere. A folder that was made beforehand has them all when it gets its name. One thing is left out: nothing is flushed before
/// the command begins. The journal has *began* on disk, and while this machine runs it forgets no file. After its restart a receipt that is missing or
/// torn proves nothing, and ``ReceiptPin`` knows of the restart.
struct LocalReceipts: Sendable {
    let store: LocalReceiptStore
    let supervisor: LocalSupervisor

    /// Claims, runs, hands output over as it comes, and answers with the end, or with what is known when patience is.
    ///
    /// - Returns: nothing when a shell has to look: the receipt is there already, or the store is not as it should be.
    func run(
        _ command: ReceiptCommand,
        in incarnation: StoreIncarnation,
        _ patience: ReceiptCommandRunner.RetrySettings,
        onOutput: @escaping @Sendable (ReceiptAnswerParser.Stream, [UInt8]) -> Void
    ) async -> ReceiptReport? {
        let arrival = ThisMachine.now
        let store = ReceiptReport.StoreReading(incarnation: incarnation, arrival: arrival)
        func refused(_ refusal: ReceiptRefusal) -> ReceiptReport {
            ReceiptReport(answer: .refused(refusal), store: store)
        }
        guard command.deadline == nil, !arrival.boot.isEmpty, ThisMachine.ownBirth > 0 else {
            return nil
        }
        let run = command.id.text.prefix { $0 != "." }
        guard access("\(self.store.folder)/.swept/\(run)", F_OK) != 0 else {
            return refused(.sealed(because: "swept"))
        }
        guard command.budget > .zero else {
            return refused(.budgetSpent)
        }
        let receipt = LocalReceipt(folder: "\(self.store.folder)/\(command.id.text)")
        switch self.claim(receipt, at: arrival, input: command.standardInput) {
        case .claimed: break
        case .isThere, nil: return nil
        case .unwritable(let reason): return refused(.storeUnwritable(reason))
        }
        // The last chance to say no: of two engines that race, either the older sees the newer term, or the newer sees the older's claim.
        guard self.store.isOurs else {
            receipt.seal(because: "term")
            return refused(.olderTerm(current: UInt64(max(self.store.highestTerm, 0))))
        }
        let end = arrival.sinceBoot + command.budget
        let order = LocalSupervisor.Order(receipt: receipt.folder, command: command, end: end.hundredths)
        let (news, outputs) = await self.carryOut(order, receipt, patience, onOutput)
        defer { self.supervisor.makeSpares() }
        return ReceiptReport(news, of: receipt, command, store, printed: outputs)
    }

    /// - Returns: nothing where the store has not seen our term, or a newer one.
    private func claim(_ receipt: LocalReceipt, at arrival: HostMoment, input: [UInt8]?) -> LocalReceipt.Claim? {
        // There are spare folders only where the term was seen, which is read again behind each claim.
        if let spare = self.supervisor.spares.take(in: self.store),
            let claim = receipt.claim(by: self.store.term, at: arrival, input: input, with: spare)
        {
            return claim
        }
        return self.store.isOurs ? receipt.claim(by: self.store.term, at: arrival, input: input) : nil
    }

    /// Waits for the end, and shows what the command prints meanwhile.
    private func carryOut(
        _ order: LocalSupervisor.Order,
        _ receipt: LocalReceipt,
        _ patience: ReceiptCommandRunner.RetrySettings,
        _ onOutput: @escaping @Sendable (ReceiptAnswerParser.Stream, [UInt8]) -> Void
    ) async -> (LocalSupervisor.News, printed: [ReceiptOutput]) {
        let number = self.supervisor.nextNumber()
        let keep = order.command.outputLimit
        let longest = order.command.answersWithin + patience.slack
        // Begun once the order is on its way: most commands end before there is anything to read.
        let read = { @Sendable in
            var shown = ShownOutput(receipt: receipt, limit: keep)
            var looks = 0
            var hasBegun = false
            let start = ContinuousClock.now
            while (try? await Task.sleep(for: looks < 20 ? .milliseconds(100) : .milliseconds(500))) != nil {
                looks += 1
                shown.show(onOutput)
                hasBegun = hasBegun || receipt.hasBegun
                let waited = ContinuousClock.now - start
                if !hasBegun, waited > patience.start {
                    self.supervisor.giveUp(number, isStuck: true)
                } else if waited > longest {
                    self.supervisor.giveUp(number)
                } else if looks > 20, receipt.hasEnded {
                    // An engine that was stopped for long may have missed the news.
                    try? await Task.sleep(for: .seconds(1))
                    self.supervisor.giveUp(number)
                }
            }
            return shown
        }
        var reader: Task<ShownOutput, Never>?
        let news = await self.supervisor.run(order, number) { reader = Task { await read() } }
        reader?.cancel()
        var shown = await reader?.value ?? ShownOutput(receipt: receipt, limit: keep)
        return (news, news == .left ? [] : shown.finish(onOutput))
    }
}

extension ReceiptReport {
    /// What the supervisor's news mean.
    fileprivate init(
        _ news: LocalSupervisor.News,
        of receipt: LocalReceipt,
        _ command: ReceiptCommand,
        _ store: StoreReading,
        printed: [ReceiptOutput]
    ) {
        let answer: ReceiptAnswer
        switch news {
        case .ended(let ending): answer = .done(ending)
        case .stuck: answer = .doubt(.notConfirmedGone)
        case .sealed: answer = .refused(.sealed(because: "stopped"))
        case .notStarted(let reason):
            receipt.seal(because: "launch")
            answer = .refused(.notLaunched(reason))
        case .noDirectory(let reason):
            receipt.seal(because: "launch")
            answer = .refused(.noWorkingDirectory("\(command.workingDirectory ?? ""): \(reason)"))
        case .lost:
            // Whoever takes the name first decides: closed now, it cannot begin any more.
            answer =
                receipt.seal(because: "launch")
                ? .refused(
                    .notLaunched(
                        "the supervisor of local commands has exited, or hangs on an unresponsive mount"
                    )
                )
                : .running(for: .zero)
        case .left: answer = .running(for: .zero)
        }
        guard case .running = answer else {
            self.init(
                answer: answer,
                store: store,
                standardOutput: printed.first ?? ReceiptOutput(),
                standardError: printed.last ?? ReceiptOutput()
            )
            if command.holdsSecrets {
                receipt.wipe()
            }
            return
        }
        self.init(answer: answer, store: store)
    }
}
