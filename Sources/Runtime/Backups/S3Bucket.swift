// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import CurlTransfer
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SystemIO

/// The objects below one prefix of an S3 bucket.
struct S3Bucket: Sendable {
    /// The size of one request's or response's body; S3 allows 10,000 parts, so a backup can have 160 GiB.
    private static let partBytes = 16 << 20
    private static let partLimit = 10_000
    /// The maximum number of pages in a listing, each with up to 1,000 objects.
    private static let pageLimit = 1_000
    /// The name with which access is checked, which is not that of a backup.
    private static let trialName = "selfheal-doctor"
    private static let transfer = CurlTransfer()

    /// `BUCKET` or `BUCKET/PREFIX`.
    let path: String
    /// Empty, or ends with a slash.
    private let prefix: String
    private let url: String
    private let region: String
    private let credentials: S3Credentials
    private let tls: TLSOptions
    private var attempts = 3
    private var timeout = Duration.seconds(300)

    init(path: Substring, settings: BackupSettings, environment: [String: String]) throws(BackupError) {
        let storage: BackupSettings.Bucket? = if case .bucket(let bucket) = settings.storage { bucket } else { nil }
        let variables = environment.filter { !$0.value.isEmpty }
        let names = path.split(separator: "/").map(String.init)
        let region = storage?.region ?? variables["AWS_REGION"] ?? variables["AWS_DEFAULT_REGION"] ?? "us-east-1"
        guard let bucket = names.first else {
            throw BackupError(.invalid, "an S3 address needs a bucket, as in s3://BUCKET/PREFIX")
        }
        for name in names + [region] {
            try Self.check(name)
        }
        guard let credentials = S3Credentials(storage: storage, variables: variables, region: region) else {
            throw BackupError(
                .invalid,
                "there are no credentials for s3://\(bucket); set 'access_key' and 'secret_key' under "
                    + "'disaster_recovery.backup.storage', AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
                    + "or AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE"
            )
        }
        if let endpoint = storage?.endpoint ?? variables["AWS_ENDPOINT_URL_S3"] ?? variables["AWS_ENDPOINT_URL"] {
            self.url = "\(endpoint.hasSuffix("/") ? endpoint.dropLast() : endpoint[...])/\(bucket)"
        } else {
            // AWS's certificates do not cover a bucket name with dots.
            let host = "s3.\(region).amazonaws.com"
            self.url = bucket.contains(".") ? "https://\(host)/\(bucket)" : "https://\(bucket).\(host)"
        }
        self.path = names.joined(separator: "/")
        self.prefix = names.dropFirst().map { "\($0)/" }.joined()
        (self.region, self.credentials) = (region, credentials)
        var tls = storage?.tls ?? TLSOptions()
        tls.authorities = tls.authorities ?? variables["AWS_CA_BUNDLE"]
        self.tls = tls
    }

    /// Refuses a name that would need escaping in a path.
    private static func check(_ name: String) throws(BackupError) {
        guard name.utf8.allSatisfy(self.isUnreserved), name != ".", name != ".." else {
            throw BackupError(.invalid, "'\(name.printable)' cannot be used with S3; use only A-Z a-z 0-9 . _ -")
        }
    }

    private static func isUnreserved(_ byte: UInt8) -> Bool {
        let character = Character(Unicode.Scalar(byte))
        return character.isASCII && (character.isLetter || character.isNumber || "._-~".contains(character))
    }

    func list() async throws(BackupError) -> [StoredBackup] {
        var backups: [StoredBackup] = []
        var query = ["list-type": "2", "prefix": self.prefix + StoredBackup.prefix]
        for _ in 0..<Self.pageLimit {
            let page = try await self.send("GET", nil, query: query).text
            guard page.contains("<ListBucketResult") else {
                throw BackupError(.failed, "the server of s3://\(self.path) sent no list of objects; check 'endpoint'")
            }
            backups += page.elements("Contents").compactMap { object in
                let name = object.elements("Key").first?.dropFirst(self.prefix.count) ?? ""
                return StoredBackup(name: String(name), size: object.elements("Size").first.flatMap { Int($0) } ?? 0)
            }
            guard page.elements("IsTruncated") == ["true"], let next = page.elements("NextContinuationToken").first
            else {
                return backups
            }
            query["continuation-token"] = String(next)
        }
        throw BackupError(.failed, "s3://\(self.path) has too many objects to list; delete old backups")
    }

    func delete(_ name: String) async throws(BackupError) {
        try await self.send("DELETE", name)
    }

    /// Uploads a file, which appears in the bucket whole or not at all.
    func upload(_ path: String, as name: String) async throws {
        let file = try OpenFile(reading: path)
        guard file.size > Self.partBytes else {
            try await self.send("PUT", name, body: onOwnThread { try file.read(file.size) })
            return
        }
        guard file.size <= Self.partBytes * Self.partLimit else {
            throw BackupError(.failed, "the backup is larger than 160 GiB; prune old runs, or use a directory")
        }
        let query = try await self.startUpload(of: name)
        do {
            var parts: [String] = []
            while case let part = try await onOwnThread({ try file.read(Self.partBytes) }), !part.isEmpty {
                let number = "\(parts.count + 1)"
                let numbered = query.merging(["partNumber": number]) { $1 }
                let tag = try await self.send("PUT", name, query: numbered, body: part).header("ETag") ?? ""
                parts.append("<Part><PartNumber>\(number)</PartNumber><ETag>\(tag)</ETag></Part>")
            }
            let list = "<CompleteMultipartUpload>\(parts.joined())</CompleteMultipartUpload>"
            try await self.send("POST", name, query: query, body: Array(list.utf8))
        } catch {
            _ = try? await self.send("DELETE", name, query: query)
            throw error
        }
    }

    /// Starts an upload in parts, and returns the query that identifies it.
    private func startUpload(of name: String) async throws(BackupError) -> [String: String] {
        guard let upload = try await self.send("POST", name, query: ["uploads": ""]).element("UploadId") else {
            throw BackupError(.failed, "the server of s3://\(self.path) did not start the upload; check 'endpoint'")
        }
        return ["uploadId": upload]
    }

    /// Lists, writes and deletes as a scheduled backup does, with one attempt each.
    ///
    /// It aborts its upload, because Object Lock would keep a finished object.
    func checkAccess(timeout: Duration) async throws(BackupError) {
        var trial = self
        (trial.attempts, trial.timeout) = (1, timeout)
        _ = try await trial.list()
        let query = try await trial.startUpload(of: Self.trialName)
        do throws(BackupError) {
            try await trial.send("PUT", Self.trialName, query: query.merging(["partNumber": "1"]) { $1 }, body: [0])
        } catch {
            _ = try? await trial.send("DELETE", Self.trialName, query: query)
            throw error
        }
        try await trial.send("DELETE", Self.trialName, query: query)
        try await trial.delete(Self.trialName)
    }

    func download(_ name: String, to path: String) async throws {
        try Self.check(name)
        let file = try OpenFile(creating: path)
        for start in stride(from: 0, to: Self.partBytes * Self.partLimit, by: Self.partBytes) {
            let end = start + Self.partBytes
            let response = try await self.send("GET", name, range: "bytes=\(start)-\(end - 1)")
            try await onOwnThread { try file.write(response.body) }
            let size = response.header("Content-Range")?.split(separator: "/").last.flatMap { Int($0) }
            guard let size, size > end else {
                return
            }
        }
    }

    /// Sends a signed request about an object or the bucket, and retries it if the failure may be temporary.
    @discardableResult
    private func send(
        _ method: String,
        _ name: String?,
        query: [String: String] = [:],
        range: String? = nil,
        body: [UInt8]? = nil
    ) async throws(BackupError) -> HTTPResponse {
        // The signature covers the sorted query.
        let pairs = query.sorted { $0.key < $1.key }.map { "\($0.key)=\(WebURL.escaped($0.value))" }
        let object = name.map { self.prefix + $0 } ?? ""
        // A bucket with Object Lock refuses an upload without a checksum.
        let checksum = body.map { Base64.text(Array(Insecure.MD5.hash(data: $0))) }
        let headers: KeyValuePairs<String, String?> = [
            "Content-Type": "application/octet-stream", "Content-MD5": checksum, "Range": range,
        ]
        let request = HTTPRequest(
            method: method,
            url: "\(self.url)/\(object)\(pairs.isEmpty ? "" : "?")\(pairs.joined(separator: "&"))",
            headers: headers.compactMap { name, value in value.map { HTTPHeader(name, $0) } },
            body: body,
            timeout: self.timeout,
            responseLimit: Self.partBytes,
            tls: self.tls,
            proxy: .environment
        )
        guard let url = WebURL(request.url), !url.hasUserInfo else {
            throw BackupError(.invalid, "the S3 endpoint is not valid; write http(s)://HOST[:PORT]")
        }
        let digest = S3Signature.digest(of: body ?? [])
        var (problem, code) = ("", BackupError.Code.failed)
        for attempt in 1...self.attempts {
            var isTemporary: Bool
            do {
                let keys = try await self.credentials.keys(over: Self.transfer, timeout: self.timeout)
                let signature = S3Signature(keys: keys, region: self.region, time: SystemWallClock().now)
                let response = try await Self.transfer.perform(
                    signature.signing(request, to: url, payloadDigest: digest)
                )
                // The request that completes an upload can fail with status 200.
                let isError = !(200..<300).contains(response.status) || method == "POST" && response.hasError
                guard isError else {
                    return response
                }
                problem = response.problem(masking: keys.sessionToken?.reveal())
                code = response.status == 404 ? .invalid : .failed
                isTemporary =
                    response.isTemporaryFailure
                    || response.element("Code") == "ExpiredToken" && self.credentials.discard()
            } catch let failure as S3Credentials.Failure {
                (problem, isTemporary) = (failure.message, failure.isTemporary)
            } catch {
                (problem, isTemporary) = ("\(error)", (error as? TransferError)?.isRetriable ?? false)
            }
            guard isTemporary, attempt < self.attempts, (try? await Task.sleep(for: .seconds(attempt))) != nil else {
                break
            }
        }
        let verb = name == nil ? "list" : method == "GET" ? "read" : method == "DELETE" ? "delete" : "write"
        throw BackupError(code, "cannot \(verb) s3://\(self.path)/\(name ?? ""): \(problem)")
    }
}
