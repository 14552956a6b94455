// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Doctor
import Glibc
package import RunPlan
import SecretSources

/// Checks that the secrets and CA files which probes and requests read on demand are available.
package enum CredentialCheck {
    package static func findings(in inventory: Inventory) -> [Finding] {
        var findings = (inventory.endpoints ?? []).flatMap { endpoint in
            self.findings(for: "endpoint \(endpoint.url)", endpoint.token ?? endpoint.password, [endpoint.authorities])
        }
        if let jmx = inventory.jmx {
            let files = [jmx.encryption?.authorities, jmx.encryption?.certificate, jmx.encryption?.key]
            findings += self.findings(for: "jmx", jmx.password, files, mustBePrivate: true)
        }
        if let kubernetes = inventory.kubernetes {
            findings += self.findings(for: "kubernetes", kubernetes.token, [kubernetes.authorities])
        }
        if let kafka = inventory.kafka {
            var files = [kafka.encryption?.authorities, kafka.encryption?.certificate, kafka.encryption?.key]
            if case .endpoint(_, _, let authorities) = kafka.login?.token { files.append(authorities) }
            findings += self.findings(for: "kafka", kafka.login?.password, files, mustBePrivate: true)
        }
        if let tls = inventory.zookeeperEncryption {
            findings += self.findings(for: "zookeeper", nil, [tls.authorities, tls.certificate, tls.key])
        }
        return findings
    }

    private static func findings(
        for subject: String,
        _ secret: SecretSource?,
        _ files: [String?],
        mustBePrivate: Bool = false
    ) -> [Finding] {
        var findings = files.compactMap { $0 }.filter { access($0, R_OK) != 0 }.map { path in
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
