// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Doctor
import Glibc
package import RunPlan
import RunVocabulary
import SecretSources

/// Checks that the secrets and TLS files which probes and requests read on demand are available.
package enum CredentialCheck {
    package static func findings(in inventory: Inventory) -> [Finding] {
        var findings = (inventory.endpoints ?? []).flatMap { endpoint in
            self.findings(for: "endpoint \(endpoint.url)", endpoint.token ?? endpoint.password, endpoint.tls.files)
        }
        if let jmx = inventory.jmx {
            let files = jmx.encryption?.files ?? []
            findings += self.findings(for: "jmx", jmx.password, files, mustBePrivate: true)
        }
        if let kubernetes = inventory.kubernetes {
            findings += self.findings(for: "kubernetes", kubernetes.token, kubernetes.tls.files)
        }
        if let kafka = inventory.kafka {
            var files = kafka.encryption?.files ?? []
            if case .endpoint(_, _, let authorities) = kafka.login?.token {
                files += (kafka.login?.tokenTLS ?? TLSOptions(authorities: authorities)).files
            }
            findings += self.findings(for: "kafka", kafka.login?.password, files, mustBePrivate: true)
        }
        if let tls = inventory.zookeeperEncryption {
            findings += self.findings(for: "zookeeper", nil, tls.files)
        }
        return findings
    }

    private static func findings(
        for subject: String,
        _ secret: SecretSource?,
        _ files: [String],
        mustBePrivate: Bool = false
    ) -> [Finding] {
        var findings = files.filter { access($0, R_OK) != 0 }.map { path in
            Finding(subject, .wrong, "the file '\(path)' cannot be read", remedy: "correct the path or its permissions")
        }
        guard let secret else {
            return findings
        }
        do throws(SecretReading.Problem) {
            _ = try SecretReading.read(secret, evenIfExposed: !mustBePrivate)
        } catch {
            findings.append(Finding(subject, .wrong, message: "its secret is unavailable: \(error.message)"))
        }
        return findings
    }
}
