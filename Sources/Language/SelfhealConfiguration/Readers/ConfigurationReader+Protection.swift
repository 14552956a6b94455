// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Refuses settings that expose credentials or data to the network.
///
/// Each refused part is also turned off in the result, because a daemon starts despite these errors.
extension ConfigurationReader {
    func protect(_ site: inout SelfhealConfiguration, _ root: YAMLNode) {
        if var http = site.http, let listen = SectionPlaces(in: root).listen {
            self.requireTLS(&http, root["http"], listen: listen)
            self.requireCredentials(&http, root["http"], listen: listen)
            site.http = http
        }
        site.clusters = site.clusters.map { self.protectingLogins(of: $0, root) }
    }

    // MARK: The listener

    /// The start of the fix for a listener that only `system.metrics` declares.
    private func missingSection(_ section: YAMLNode?, for http: HTTPSettings) -> String {
        guard section == nil else {
            return ""
        }
        let listen = "\"\(http.address):\(http.port)\""
        self.additions.add("http.listen", listen)
        return "write 'http: { listen: \(listen) }'; then "
    }

    private func requireTLS(_ http: inout HTTPSettings, _ section: YAMLNode?, listen: SourceSpan) {
        guard !http.allowsPlainHTTP else {
            return
        }
        if http.tls == nil, !http.address.isLoopbackHost {
            let missing = self.missingSection(section, for: http)
            self.additions.add("http.tls", "{ certificate: server.pem, key: server.key }")
            self.sink.report(.plainListener(http.address, adding: missing, at: listen))
            http.servesOnlyHealth = true
        } else if http.tls != nil, let url = http.publicURL, WebURL(url)?.isEncrypted == false {
            self.sink.report(.plainURLOfTLSListener(at: section?["url"]?.span ?? listen))
            http.publicURL = "https" + url.dropFirst("http".count)
        }
    }

    private func requireCredentials(_ http: inout HTTPSettings, _ section: YAMLNode?, listen: SourceSpan) {
        let isLocal = http.address.isLoopbackHost
        guard !isLocal || http.publicURL.flatMap({ WebURL($0) })?.isOnThisMachine == false else {
            return
        }
        let place = isLocal ? "the proxy of 'http.url'" : http.address
        if http.metrics == .open, !http.anonymousRoutes.contains(.metrics) {
            let missing = self.missingSection(section, for: http)
            self.additions.add("http.metrics", #"{ token: "${METRICS_TOKEN}" }"#)
            self.sink.report(.anonymousMetrics(through: place, adding: missing, at: listen))
            http.metrics = .off
        }
        guard !http.anonymousRoutes.contains(.alerts) else {
            return
        }
        func checked(_ key: HTTPSettings.Key, _ node: YAMLNode?) -> HTTPSettings.Key {
            guard key == .open else {
                return key
            }
            self.sink.report(.anonymousAlerts(through: place, at: node?.pair("open")?.key.span ?? listen))
            return .refused
        }
        http.alertmanager = http.alertmanager.map { checked($0, section?["alertmanager"]) }
        http.webhooks = http.webhooks.map { .init(name: $0.name, key: checked($0.key, section?["webhooks"]?[$0.name])) }
    }

    // MARK: Kafka

    private func protectingLogins(of cluster: Inventory, _ root: YAMLNode) -> Inventory {
        let servers = cluster.nodes.filter { $0.has(.kafkaBroker) || $0.has(.kraftController) }
        guard var access = cluster.kafka, servers.contains(where: { !$0.host.isLoopbackHost }) else {
            return cluster
        }
        let entry = root["clusters"]?.mapping?.first { ($0.value["name"]?.scalar?.text ?? $0.key.text) == cluster.home }
        let section = entry?.value["kafka"] ?? root["kafka"]
        access.login = self.checked(access.login, over: access.encryption, section?["sasl"])
        if var own = access.controllers {
            own.login = self.checked(own.login, over: own.encryption, section?["controllers"]?["sasl"])
            access.controllers = own
        }
        var cluster = cluster
        cluster.kafka = access
        return cluster
    }

    private func checked(_ login: KafkaAccess.Login?, over tls: TLSOptions?, _ sasl: YAMLNode?) -> KafkaAccess.Login? {
        guard var refused = login, refused.mechanism.sendsSecret, tls == nil, let mechanism = sasl?["mechanism"],
            sasl?["allow_unencrypted"]?.scalar?.resolved != .bool(true)
        else {
            return login
        }
        self.sink.report(.plainKafkaLogin(refused.mechanism, at: mechanism.span))
        refused.isRefused = true
        return refused
    }

    // MARK: The store

    /// Warns if the connection will be verified only by default, because libpq then needs a file that few machines have.
    func checkVerification(ofStore url: Spanned<String>) {
        let rest = url.value.drop { $0 != "/" }.dropFirst(2)
        let authority = rest.prefix { !"/?".contains($0) }.split(separator: "@", omittingEmptySubsequences: false)
        let options = rest.drop { $0 != "?" }.dropFirst().split(separator: "&").map { $0.split(separator: "=") }
        func option(_ name: Substring) -> Substring? { options.first { $0.first == name }?.last }
        let hasPassword = authority.count > 1 && authority[0].contains(":") || option("password") != nil
        let places = (option("hostaddr") ?? option("host") ?? authority.last ?? "").split(separator: ",")
        let isRemote = places.contains { place in
            let host = HostAndPort(String(place))?.host ?? String(place)
            return !host.isLoopbackHost && !["/", "%2f", ":"].contains(where: host.lowercased().hasPrefix)
        }
        if hasPassword, isRemote, ["sslmode", "sslrootcert", "ssl"].allSatisfy({ option($0) == nil }) {
            self.sink.report(.storeWithoutAuthority(at: url.span))
        }
    }
}
