// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes
import RunPlan
import RunVocabulary

extension LiveProbeRunner {
    /// Sends a GET without TLS, credentials or a proxy on the probe loop.
    func getOnProbeLoop(_ url: WebURL, _ timeout: Milliseconds) async -> [String: Fact] {
        var probe = HTTPProbe(address: url.host, port: url.port, path: url.target, timeout: timeout.duration)
        // The `Host` header omits the default port.
        if url.port == 80 { probe.host = WebURL.bracketed(String(url.host.prefix { $0 != "%" })) }
        // The headers and the sizes of chunks count too.
        probe.readLimit += 2 * (self.outputLimit - min(self.outputLimit, OutputLimit.standard))
        let start = ContinuousClock.now
        switch await probe.get(using: self.prober) {
        case .answered(let response):
            var facts: [String: Fact] = [
                "answered": .bool(true),
                "status": .int(Int64(response.status)),
                "latency": .span(Milliseconds(ContinuousClock.now - start)),
                "problem": .string(""),
            ]
            facts.merge(self.facts(ofBody: response.body, isTruncated: response.isTruncated)) { _, new in new }
            facts["headers"] = ResponseHeaders.lines(response.headers.map { ($0.name, $0.value) }).map { .strings($0) }
            return facts
        case .malformed(let what):
            return ["answered": .bool(true), "problem": .string("\(ProblemPhrase.notHTTP): \(what)")]
        case .failed(.refused): return ["answered": .bool(false), "problem": .string("connection refused")]
        case .failed(let outcome): return .failed(ProbeFailureKind(outcome), "\(outcome)")
        }
    }
}
