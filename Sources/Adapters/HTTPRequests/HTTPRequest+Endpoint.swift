// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
package import RunPlan
package import RunVocabulary
package import SecretSources

extension HTTPRequest {
    /// Adds the credentials, headers, TLS settings and proxy of an endpoint; the request's own headers win.
    ///
    /// - Returns: The secrets that the request now holds, for masking the reply.
    package mutating func apply(
        _ endpoint: HTTPEndpoint?,
        secrets: ConfiguredSecrets
    ) throws(SecretReading.Problem) -> [Secret<String>] {
        guard let endpoint else {
            return []
        }
        var used: [Secret<String>] = []
        var headers: [HTTPHeader] = []
        do throws(ConfiguredSecrets.Missing) {
            for (name, value) in endpoint.headers.sorted(by: { $0.key < $1.key }) {
                headers.append(HTTPHeader(name, try secrets.reveal(value, used: &used)))
            }
            if let proxy = endpoint.proxy {
                self.proxy = .url(try secrets.reveal(proxy, used: &used))
            }
        } catch {
            throw SecretReading.Problem(message: "endpoint \(endpoint.url): \(error.message)")
        }
        var own = Set(self.headers.map { $0.name.lowercased() })
        if WebURL(self.url)?.hasUserInfo == true { own.insert("authorization") }
        if let source = endpoint.token ?? endpoint.password, !own.contains("authorization") {
            let secret: Secret<String>
            do {
                // Container platforms mount secret files readable for all users.
                secret = try SecretReading.read(source, evenIfExposed: true)
            } catch {
                throw SecretReading.Problem(message: "endpoint \(endpoint.url): \(error.message)")
            }
            let basic = endpoint.username.map { Base64.text(Array("\($0):\(secret.reveal())".utf8)) }
            used += [secret] + (basic.map { [Secret($0)] } ?? [])
            headers.append(HTTPHeader("Authorization", basic.map { "Basic \($0)" } ?? "Bearer \(secret.reveal())"))
        }
        self.headers += headers.filter { !own.contains($0.name.lowercased()) }
        self.tls = endpoint.tls
        return used
    }
}
