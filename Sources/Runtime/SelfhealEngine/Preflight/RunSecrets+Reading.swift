// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary
import SecretMasking
import SecretSources

/// Gathers the secrets of a run, whose values are never written anywhere.
extension RunSecrets {
    /// Reads all secrets of a run.
    static func read(for binding: RunBinding, configured: ConfiguredSecrets) async throws(EngineError) -> RunSecrets {
        RunSecrets(of: binding, parameters: try await self.parameters(of: binding), configured: configured)
    }

    init(of binding: RunBinding, parameters: [String: Secret<String>], configured: ConfiguredSecrets) {
        // The probe or request that needs an unreadable secret reports it.
        let read = configured.sources.union(binding.plan.probeSecrets).compactMap {
            try? SecretReading.read($0, evenIfExposed: true, extent: .anyLines)
        }
        self.init(
            parameters,
            configured: configured,
            masking: configured.values(usableBy: binding),
            unrelated: configured.all + read
        )
        self.fingerprint = SecretFingerprint.of
    }

    /// Reads the secret parameters of a run.
    ///
    /// - Throws: ``EngineError`` that names each missing secret and where it was expected.
    package static func parameters(of binding: RunBinding) async throws(EngineError) -> [String: Secret<String>] {
        var values: [String: Secret<String>] = [:]
        var missing: [String] = []
        for (name, reference) in (binding.secrets ?? [:]).sorted(by: { $0.key < $1.key }) {
            do throws(SecretReading.Problem) {
                let value =
                    switch reference {
                    case .environment(let variable): try SecretReading.read(.variable(variable))
                    case .file(let path): try SecretReading.read(.file(path), evenIfExposed: true, extent: .anyLines)
                    case .external(let key): try await SecretReading.fetch(.external(key), retrying: true)
                    }
                guard !value.reveal().allSatisfy({ $0.isWhitespace || $0 == "\u{FEFF}" }) else {
                    throw SecretReading.Problem(message: "it is empty")
                }
                values[name] = value
            } catch {
                missing.append("'\(name)': \(error.message)")
            }
        }
        guard missing.isEmpty else {
            throw EngineError("a secret that the run needs is unavailable: \(missing.joined(separator: "; "))")
        }
        return values
    }
}

extension Plan {
    /// The passwords that the runbook's probes name.
    fileprivate var probeSecrets: [SecretSource] {
        self.regions.flatMap(\.states).flatMap { state -> [SecretSource] in
            let probe: ProbeSpecification? =
                switch state.action {
                case .probe(let action): action.probe
                case .wait(let action): action.probe
                case .run(let action): action.verify?.probe
                case .request(let action): action.verify?.probe
                default: nil
                }
            guard case .generic(let call)? = probe else {
                return []
            }
            return call.descriptor.arguments.filter { $0.type == .secret }.compactMap {
                call.literals[$0.name].flatMap(SecretSource.init(reference:))
            }
        }
    }
}
