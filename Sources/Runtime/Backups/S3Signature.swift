// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import CurlTransfer
import RunPlan
import RunVocabulary

/// Signs requests to S3 with AWS Signature Version 4.
///
/// The signer in older versions of libcurl leaves out headers that S3 requires.
struct S3Signature {
    let keys: S3Credentials.Keys
    let region: String
    let time: Instant

    /// Returns the request with its signature, which covers all of its headers.
    ///
    /// The URL's query must be sorted and percent-encoded, and `payloadDigest` is the body's SHA-256.
    func signing(_ request: HTTPRequest, to url: WebURL, payloadDigest: String) -> HTTPRequest {
        let moment = CivilDateTime(unixMilliseconds: self.time.milliseconds)
        let day = moment.dateText.filter(\.isNumber)
        let stamp = "\(day)T\(moment.timeText.filter(\.isNumber))Z"
        let port = url.port == (url.isEncrypted ? 443 : 80) ? "" : ":\(url.port)"
        var request = request
        request.headers += [
            HTTPHeader("Host", WebURL.bracketed(url.host) + port), HTTPHeader("x-amz-date", stamp),
            HTTPHeader("x-amz-content-sha256", payloadDigest),
        ]
        if let token = self.keys.sessionToken {
            request.headers.append(HTTPHeader("x-amz-security-token", token.reveal()))
        }
        let headers = request.headers.map { HTTPHeader($0.name.lowercased(), $0.value) }.sorted { $0.name < $1.name }
        let names = headers.map(\.name).joined(separator: ";")
        let path = String(url.target.prefix { $0 != "?" })
        let query = String(url.target.dropFirst(path.count + 1))
        let lines = headers.map { "\($0.name):\($0.value)\n" }.joined()
        let canonical = [request.method, path, query, lines, names, payloadDigest].joined(separator: "\n")
        let parts = [day, self.region, "s3", "aws4_request"]
        let scope = parts.joined(separator: "/")
        let text = "AWS4-HMAC-SHA256\n\(stamp)\n\(scope)\n\(Self.digest(of: Array(canonical.utf8)))"
        var code = Array("AWS4\(self.keys.secretKey.reveal())".utf8)
        for message in parts + [text] {
            code = Array(HMAC<SHA256>.authenticationCode(for: Array(message.utf8), using: SymmetricKey(data: code)))
        }
        let credential = "Credential=\(self.keys.accessKey.reveal())/\(scope)"
        let value = "AWS4-HMAC-SHA256 \(credential), SignedHeaders=\(names), Signature=\(Self.hexadecimal(code))"
        request.headers.append(HTTPHeader("Authorization", value))
        return request
    }

    static func digest(of bytes: [UInt8]) -> String {
        self.hexadecimal(Array(SHA256.hash(data: bytes)))
    }

    private static func hexadecimal(_ bytes: [UInt8]) -> String {
        bytes.map { String(256 + Int($0), radix: 16).dropFirst() }.joined()
    }
}
