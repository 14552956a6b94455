// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunVocabulary

/// Reads the XML responses of S3 and STS.
extension HTTPResponse {
    private static let temporaryCodes: Set<String> = ["Throttling", "IDPCommunicationError", "RequestTimeout"]

    var text: Substring {
        String(decoding: self.body, as: UTF8.self)[...]
    }

    var hasError: Bool {
        self.text.contains("<Error>")
    }

    var isTemporaryFailure: Bool {
        self.status >= 500 || self.status == 429 || Self.temporaryCodes.contains(self.element("Code") ?? "")
    }

    /// Returns the contents of the first element with this name, which must have no inner white space.
    func element(_ name: String) -> String? {
        self.text.elements(name).first.map { String($0).filter { !$0.isWhitespace } }
    }

    /// Returns the status and the error's code and message, without a token that the server may quote.
    func problem(masking token: String?) -> String {
        var parts = ["status \(self.status)"]
        for name in ["Code", "Message"] {
            guard var detail = self.text.elements(name).first.map({ String($0) }) else { continue }
            if let token, !token.isEmpty { detail = detail.replacing(token, with: "<secret>") }
            parts.append(String(detail.plainLine.prefix(200)))
        }
        return parts.joined(separator: ": ")
    }
}

extension Substring {
    /// Returns the contents of the XML elements with this name, which in S3's responses have no attributes.
    func elements(_ name: String) -> [Substring] {
        self.split(separator: "<\(name)>", omittingEmptySubsequences: false).dropFirst().compactMap { rest in
            rest.firstRange(of: "</\(name)>").map { rest[..<$0.lowerBound] }
        }
    }
}
