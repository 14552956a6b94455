// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Takes the requests of all transports for the audit log.
package protocol AccessRecorder: Sendable {
    /// Records an access, and returns once it is durable; those of unauthenticated callers are only counted.
    func record(_ access: AccessRecord) async
}

extension AccessRecorder {
    /// Performs a request, and records it before its result is returned; an error is recorded as its refusal.
    ///
    /// `perform` adds what it learns to the record, such as the caller and the HTTP status.
    package func recording<Value, Failure: Error>(
        _ access: AccessRecord,
        _ perform: (inout AccessRecord) async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        var access = access
        let result: Result<Value, Failure>
        do {
            result = .success(try await perform(&access))
        } catch {
            access.refusal = (error as? ControlFailure)?.text ?? "\(error)"
            result = .failure(error)
        }
        await self.record(access)
        return try result.get()
    }
}
