// Selfheal
// SPDX-License-Identifier: Apache-2.0

import PostgresClient
import RunStorage

extension StoreError.Code {
    init(_ error: PostgresError) {
        // Classes 08 and 57 are connection failures, shutdowns and timeouts. 25006 comes from a demoted primary.
        guard let state = error.sqlState, !state.hasPrefix("08"), !state.hasPrefix("57"), state != "25006" else {
            self = .unreachable
            return
        }
        self = state == PostgresSchema.migratedState ? .migrated : .rejected(sqlState: state)
    }
}

extension StoreError {
    init(_ error: PostgresError, at store: String) {
        let state = error.sqlState.map { " (SQLSTATE \($0))" } ?? ""
        self.init(Code(error), "the store \(store) failed: \(error.message)\(state)")
    }

    /// Wraps a failure after which the store accepts no more writes.
    static func writing(_ error: any Error) -> Self {
        let failure: WriteFailure =
            switch (error as? StoreError)?.code {
            case .unreachable: .unreachable
            // Classes 28 and 3D refuse a login, so no connection could be opened.
            case .rejected(let state) where state.hasPrefix("28") || state.hasPrefix("3D"): .unreachable
            case .rejected(sqlState: PostgresSchema.fencedState): .fenced
            case .rejected(sqlState: PostgresSchema.changedState): .heldElsewhere
            case .rejected(sqlState: "53100"): .diskFull
            case .rejected(sqlState: "42501"): .notWritable
            default: .other
            }
        return Self(.writeFailed(failure), "\(error); nothing more is written until the store is opened again")
    }
}
