// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
package import RunPlan
package import RunVocabulary

/// The receipts that one run has on one host.
package struct ReceiptListing: Sendable {
    package struct Failure: Error {
        package let message: String
    }

    /// The commands that have started or may still start.
    package let started: [EffectID]
    /// Whether the cleanup of old receipts has removed some of the run's.
    package let isSwept: Bool
}

/// Lists receipts for a run whose journal may lack commands that were sent.
extension ReceiptCommandRunner {
    /// The name under which a run records the receipt store of the engine's machine.
    package static let localPlace = Place.thisMachine
    /// Identifies this boot of this machine.
    package static let bootID = ThisMachine.boot
    /// The age from which a missing receipt no longer proves that a command never ran.
    package static let proofLifetime = Milliseconds(ReceiptWrapper.proofLifetime)

    private static let listingAttempts = 3
    /// The maximum size of a listing, which is enough for about 10,000 receipts.
    private static let listingBytes = 1 << 20

    /// Takes the receipt directory and the run, and leaves out sealed receipts, whose commands never start.
    private static let listingScript = #"""
        case $1 in /*) ;; *) cd || exit 1 ;; esac
        CDPATH= cd "$1" || exit 1
        if [ -e ".swept/$2" ]; then echo .swept; fi
        for receipt in "$2".*; do
            state=
            if [ -e "$receipt/pid" ]; then read -r version state rest <"$receipt/pid"; fi
            if [ -d "$receipt" ] && [ "$state" != sealed ]; then echo "$receipt"; fi
        done
        """#

    /// Lists the receipts of the run that an effect belongs to.
    ///
    /// The host learns our term first, so an older engine cannot add a receipt afterwards.
    package func listReceipts(
        beside effect: EffectID,
        on node: Node?
    ) async -> Result<ReceiptListing, ReceiptListing.Failure> {
        var pause = Backoff(longest: .seconds(2))
        var problem = ""
        for attempt in 1...Self.listingAttempts {
            do {
                return .success(try await self.listOnce(of: String(effect.text.prefix { $0 != "." }), on: node))
            } catch {
                problem = (error as? PlaceError)?.message ?? "\(error)"
            }
            guard attempt < Self.listingAttempts, await pause.rest() else {
                break
            }
        }
        return .failure(ReceiptListing.Failure(message: problem))
    }

    private func listOnce(of run: String, on node: Node?) async throws -> ReceiptListing {
        let place = try self.place(of: node)
        _ = try await self.incarnation(at: place)
        let words = ["sh", "-c", Self.listingScript, "sh", place.store.directory, run]
        let result = await place.run(
            PlainProgram(words.map { ShellWord($0) }, timeout: self.timeLimit.slack),
            slack: self.timeLimit.slack,
            outputLimit: Self.listingBytes
        )
        switch result.ending {
        case .notStarted(let reason), .unknown(let reason): throw PlaceError(message: reason)
        case .exited(status: 0) where !result.standardOutput.isTruncated:
            let names = result.standardOutput.text.split(separator: "\n")
            return ReceiptListing(
                started: names.filter { $0 != ".swept" }.map { EffectID(String($0)) },
                isSwept: names.contains(".swept")
            )
        case .exited, .signalled, .timedOut, .stopped:
            throw PlaceError(message: "the list of receipts on \(place.name) is incomplete")
        }
    }
}
