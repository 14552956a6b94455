// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLibpq
import Glibc
import Synchronization

/// The deadline of one call, and whether its caller has stopped waiting.
final class WaitLimit: Sendable {
    private let deadline: ContinuousClock.Instant
    private let isCancelled = Atomic(false)

    init(deadline: ContinuousClock.Instant) {
        self.deadline = deadline
    }

    func cancel() {
        self.isCancelled.store(true, ordering: .relaxed)
    }

    func check() throws(PostgresError) {
        if self.isCancelled.load(ordering: .relaxed) { throw .cancelled }
        if self.deadline <= .now { throw .timedOut }
    }
}

/// The libpq handle of a ``PostgresConnection``.
///
/// Its methods block, and only the connection's serial queue calls them, which makes it safe to send.
@safe final class PostgresSession: @unchecked Sendable {
    /// The milliseconds between two checks of the ``WaitLimit`` while the socket is silent.
    private static let pollInterval: Int32 = 100

    private var handle: OpaquePointer?
    /// Whether the server has stopped waiting for its standby to confirm a commit.
    private var hasUnconfirmedCommit = false

    func connect(_ connectionString: String, _ limit: WaitLimit) throws(PostgresError) {
        guard !connectionString.utf8.contains(0) else {
            throw .zeroByte
        }
        guard let handle = unsafe PQconnectStart(connectionString) else {
            throw PostgresError("libpq could not allocate a connection")
        }
        unsafe self.handle = handle
        unsafe PQsetErrorVerbosity(handle, PQERRORS_VERBOSE)
        // By default libpq prints the server's notices to standard error.
        unsafe PQsetNoticeReceiver(
            handle,
            { session, notice in
                if let session = unsafe session {
                    unsafe Unmanaged<PostgresSession>.fromOpaque(session).takeUnretainedValue().receive(notice: notice)
                }
            },
            Unmanaged.passUnretained(self).toOpaque()
        )
        var state = unsafe PQstatus(handle) == CONNECTION_BAD ? PGRES_POLLING_FAILED : PGRES_POLLING_WRITING
        while state == PGRES_POLLING_READING || state == PGRES_POLLING_WRITING {
            try self.wait(for: state == PGRES_POLLING_READING ? POLLIN : POLLOUT, limit)
            state = unsafe PQconnectPoll(handle)
        }
        guard state == PGRES_POLLING_OK, unsafe PQsetnonblocking(handle, 1) == 0 else {
            throw unsafe PQconnectionNeedsPassword(handle) == 1 ? .passwordRequired : self.lastError
        }
    }

    func query(
        _ statement: String,
        _ parameters: [String?],
        rowLimit: Int,
        _ limit: WaitLimit
    ) throws(PostgresError) -> [PostgresConnection.Row] {
        try self.send(statement, parameters)
        // Rows then arrive one by one, so that the row limit bounds the memory.
        guard unsafe PQsetSingleRowMode(self.handle) == 1 else {
            throw self.lastError
        }
        try self.flush(limit)
        var rows: [PostgresConnection.Row] = []
        var failure: PostgresError?
        // The connection is ready for the next statement only after its last result, even if one was an error.
        while let result = unsafe try self.nextResult(limit) {
            defer { unsafe PQclear(result) }
            switch unsafe PQresultStatus(result) {
            case PGRES_SINGLE_TUPLE:
                guard rows.count < rowLimit else {
                    throw PostgresError("the result has more than \(rowLimit) rows")
                }
                rows.append(unsafe Self.rows(of: result)[0])
            case PGRES_TUPLES_OK, PGRES_COMMAND_OK, PGRES_EMPTY_QUERY: break
            case PGRES_FATAL_ERROR:
                failure = failure ?? PostgresError(libpqMessage: unsafe String(cString: PQresultErrorMessage(result)))
            default: throw PostgresError("the statement has an unsupported result, such as that of COPY")
            }
        }
        if let failure {
            throw failure
        }
        return rows
    }

    /// The connection is unusable after a failure.
    func pipeline(
        _ statements: [(String, [String?])],
        _ limit: WaitLimit
    ) throws(PostgresError) -> [[PostgresConnection.Row]] {
        guard unsafe clibpq_enter_pipeline_mode(self.handle) == 1 else {
            throw .closed
        }
        for (statement, parameters) in statements {
            try self.send(statement, parameters)
        }
        guard unsafe clibpq_pipeline_sync(self.handle) == 1 else {
            throw self.lastError
        }
        try self.flush(limit)
        var results: [[PostgresConnection.Row]] = []
        // Each statement has one result and an end marker. The result of the commit follows.
        for _ in 0...2 * statements.count {
            guard let result = unsafe try self.nextResult(limit) else {
                continue
            }
            defer { unsafe PQclear(result) }
            switch unsafe PQresultStatus(result) {
            case PGRES_TUPLES_OK, PGRES_COMMAND_OK: results.append(unsafe Self.rows(of: result))
            case PGRES_PIPELINE_SYNC: break
            case PGRES_FATAL_ERROR:
                throw PostgresError(libpqMessage: unsafe String(cString: PQresultErrorMessage(result)))
            default: throw PostgresError("the statement has an unsupported result, such as that of COPY")
            }
        }
        guard !self.hasUnconfirmedCommit else {
            throw .unconfirmedCommit
        }
        // Leaving pipeline mode fails unless the commit's result has arrived.
        guard results.count == statements.count, unsafe clibpq_exit_pipeline_mode(self.handle) == 1 else {
            throw self.lastError
        }
        return results
    }

    var isQuiet: Bool {
        var socket = pollfd(fd: unsafe PQsocket(self.handle), events: Int16(POLLIN), revents: 0)
        return unsafe socket.fd >= 0 && poll(&socket, 1, 0) == 0
    }

    func close() {
        unsafe PQfinish(self.handle)
        unsafe self.handle = nil
    }

    /// PostgreSQL reports such a commit as a success with a warning, whose text depends on the server's language.
    private func receive(notice: OpaquePointer?) {
        let sourceFunction = Int32(UInt8(ascii: "R"))
        if let name = unsafe PQresultErrorField(notice, sourceFunction),
            unsafe String(cString: name) == "SyncRepWaitForLSN"
        {
            self.hasUnconfirmedCommit = true
        }
    }

    private func send(_ statement: String, _ parameters: [String?]) throws(PostgresError) {
        guard let handle = unsafe self.handle else {
            throw .closed
        }
        guard !(parameters + [statement]).contains(where: { $0.map { unsafe strlen($0) != $0.utf8.count } ?? false })
        else {
            throw .zeroByte
        }
        let values = unsafe parameters.map { text in unsafe text.flatMap { unsafe UnsafePointer(strdup($0)) } }
        let isSent = unsafe PQsendQueryParams(handle, statement, Int32(parameters.count), nil, values, nil, nil, 0) == 1
        for index in parameters.indices {
            unsafe free(UnsafeMutablePointer(mutating: values[index]))
        }
        guard isSent else {
            throw self.lastError
        }
    }

    private func flush(_ limit: WaitLimit) throws(PostgresError) {
        while unsafe PQflush(self.handle) == 1 {
            try self.receive(orWaitFor: POLLOUT, limit)
        }
    }

    private func nextResult(_ limit: WaitLimit) throws(PostgresError) -> OpaquePointer? {
        while unsafe PQisBusy(self.handle) == 1 {
            try self.receive(orWaitFor: 0, limit)
        }
        return unsafe PQgetResult(self.handle)
    }

    private func receive(orWaitFor events: Int32, _ limit: WaitLimit) throws(PostgresError) {
        try self.wait(for: POLLIN | events, limit)
        guard unsafe PQconsumeInput(self.handle) == 1 else {
            throw self.lastError
        }
    }

    private func wait(for events: Int32, _ limit: WaitLimit) throws(PostgresError) {
        var socket = pollfd(fd: unsafe PQsocket(self.handle), events: Int16(events), revents: 0)
        repeat {
            try limit.check()
        } while unsafe poll(&socket, 1, Self.pollInterval) <= 0
    }

    private var lastError: PostgresError {
        PostgresError(libpqMessage: unsafe String(cString: PQerrorMessage(self.handle)))
    }

    private static func rows(of result: OpaquePointer) -> [PostgresConnection.Row] {
        let (columns, count) = unsafe (PQnfields(result), PQntuples(result))
        let names = (0..<columns).map { unsafe String(cString: PQfname(result, $0)) }
        return (0..<count).map { number in
            var row = PostgresConnection.Row(minimumCapacity: names.count)
            for column in 0..<columns where unsafe PQgetisnull(result, number, column) == 0 {
                row[names[Int(column)]] = unsafe String(cString: PQgetvalue(result, number, column))
            }
            return row
        }
    }
}
