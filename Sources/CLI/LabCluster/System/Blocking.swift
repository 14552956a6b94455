// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Dispatch

/// Runs blocking calls outside Swift's cooperative thread pool.
///
/// A caller starts at most one call for each lab host, so there are at most ``Blocking/callsLimit``.
enum Blocking {
    /// Five members and ``LabOptions/brokersLimit`` brokers, each with two services.
    static let callsLimit = 2 * (5 + LabOptions.brokersLimit)

    private static let queue = DispatchQueue(label: "selfheal.lab", attributes: .concurrent)

    static func run<Value: Sendable>(
        _ body: @escaping @Sendable () throws(LabError) -> Value
    ) async throws(LabError) -> Value {
        let result: Result<Value, LabError> = await withCheckedContinuation { continuation in
            Self.queue.async {
                continuation.resume(returning: Result(catching: body))
            }
        }
        return try result.get()
    }
}
