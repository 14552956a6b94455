// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration

/// A `KafkaHealer` resource, and the objects that it stands for.
struct KafkaHealer {
    /// The label of the objects that the operator manages.
    static let selector = "app.kubernetes.io/managed-by=selfheal-operator"

    private static let port: Int64 = 9_480
    private static let configurationFile = "config.yaml"
    private static let state = "/var/lib/selfheal"

    let name: String
    let uid: String
    let json: JSON

    /// Fails for a resource that is being deleted, whose objects the garbage collector removes.
    init?(_ json: JSON) {
        guard let metadata = json["metadata"], metadata["deletionTimestamp"] == nil,
            let name = metadata["name"]?.stringValue, let uid = metadata["uid"]?.stringValue
        else {
            return nil
        }
        (self.name, self.uid, self.json) = (name, uid, json)
    }

    private var spec: JSON { self.json["spec"] ?? [:] }
    var configMapName: String { "\(self.name)-config" }
    var replicas: Int64 { self.spec["replicas"]?.intValue ?? 1 }

    /// Whether the journal outlives the pod.
    var hasDurableStore: Bool {
        self.spec["claimName"] != nil || self.spec["config"]?["store"]?["postgres"] != nil
    }

    /// The reason that the resource is not applied, if its store would be lost without that being declared.
    var storeRefusal: String? {
        self.hasDurableStore || self.spec["config"]?["store"]?["ephemeral"] == true
            ? nil
            : "the store would be lost with the pod; set 'claimName' to a PersistentVolumeClaim, or accept the loss "
                + "with 'store: { ephemeral: true }' in 'config'"
    }

    func owns(_ object: JSON) -> Bool {
        object["metadata"]?["ownerReferences"]?.arrayValue?.contains { $0["uid"]?.stringValue == self.uid } ?? false
    }

    /// The configuration and the runbooks, by file name.
    private var files: JSON {
        var configuration = self.spec["config"] ?? [:]
        // The store's directory must belong to the daemon's user, and the root of a volume belongs to root.
        configuration = configuration.setting("store", "folder", to: .string("\(Self.state)/store"))
        configuration = configuration.setting("http", to: Self.listener(configuration["http"], port: Self.port))
        return (self.spec["runbooks"] ?? [:]).setting(Self.configurationFile, to: .string(configuration.prettyText))
    }

    /// The first error of the configuration that can be found without the pod's environment.
    var configurationError: String? {
        let files = self.files
        // The resource's author must not be able to read the operator's files or variables.
        let sources = ConfigurationSources(environment: [:]) { path in
            files[path]?.stringValue.map { .success(Array($0.utf8)) }
                ?? .failure(.init(reason: "it is not in 'runbooks'", isMissing: true))
        }
        let text = SourceFile(path: Self.configurationFile, text: files[Self.configurationFile]?.stringValue ?? "")
        let loaded = SelfhealConfiguration.load(
            .parse(text, features: .configuration),
            from: sources,
            baseDirectory: ".",
            leavingOutIncompleteChannels: true
        )
        let error = loaded.diagnostics.first { diagnostic in
            // The codes from 500 on judge the nodes, which only the daemon can discover.
            diagnostic.severity == .error && !loaded.isAboutMissingValue(diagnostic)
                && (loaded.discovery == nil || diagnostic.code.number < 500)
        }
        return error.map { error in "\(error.code): \(error.message)\(error.help.map { "; \($0)" } ?? "")" }
    }

    private var labels: JSON {
        [
            "app.kubernetes.io/name": "selfheal", "app.kubernetes.io/instance": .string(self.name),
            "app.kubernetes.io/managed-by": "selfheal-operator",
        ]
    }

    private func metadata(name: String) -> JSON {
        let owner: JSON = [
            "apiVersion": "kafkahealing.io/v1", "kind": "KafkaHealer", "name": .string(self.name),
            "uid": .string(self.uid), "controller": true,
        ]
        return ["name": .string(name), "labels": self.labels, "ownerReferences": [owner]]
    }

    var configMap: JSON {
        [
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": self.metadata(name: self.configMapName),
            "data": self.files,
        ]
    }

    /// The address for alerts, the API and the console.
    var service: JSON {
        let scheme: JSON = self.usesTLS ? "https" : "http"
        let port: JSON = ["name": scheme, "port": .int(Self.port), "targetPort": .int(Self.port)]
        let spec: JSON = ["selector": self.labels, "ports": .array([port])]
        return ["apiVersion": "v1", "kind": "Service", "metadata": self.metadata(name: self.name), "spec": spec]
    }

    private var usesTLS: Bool { self.spec["config"]?["http"]?["tls"] != nil }

    /// Returns the Deployment; without `userID`, the platform assigns the user and the group.
    func deployment(defaultImage: String, serviceAccount: String, userID: Int64?) -> JSON {
        let image = self.spec["image"] ?? .string(defaultImage)
        var security: JSON = [
            "runAsNonRoot": true, "fsGroupChangePolicy": "OnRootMismatch", "seccompProfile": ["type": "RuntimeDefault"],
        ]
        if let userID {
            for key in ["runAsUser", "runAsGroup", "fsGroup"] {
                security = security.setting(key, to: .int(userID))
            }
        }
        let pod: JSON = [
            "serviceAccountName": .string(serviceAccount), "securityContext": security,
            // The pause container is then process 1, and reaps the processes that local commands leave behind.
            "shareProcessNamespace": true,
            "initContainers": [self.storeProtection(image)], "containers": [self.daemon(image)],
            "volumes": .array(self.volumes.map { $0.source.setting("name", to: .string($0.name)) }),
        ]
        let template: JSON = ["metadata": ["labels": self.labels], "spec": pod]
        // The old daemon must release the store before the new one starts.
        let spec: JSON = [
            "replicas": .int(self.replicas), "strategy": ["type": "Recreate"], "selector": ["matchLabels": self.labels],
            "template": template,
        ]
        return [
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": self.metadata(name: self.name), "spec": spec,
        ]
    }

    private var volumes: [(name: String, path: String, source: JSON)] {
        let claim: JSON? = self.spec["claimName"].map { ["persistentVolumeClaim": ["claimName": $0]] }
        var volumes: [(name: String, path: String, source: JSON)] = [
            ("config", "/config", ["configMap": ["name": .string(self.configMapName)]]),
            ("state", Self.state, claim ?? ["emptyDir": [:]]), ("tmp", "/tmp", ["emptyDir": [:]]),
        ]
        if let secret = self.spec["filesSecret"] {
            volumes.append(
                ("secrets", "/run/secrets/selfheal", ["secret": ["secretName": secret, "defaultMode": 0o440]])
            )
        }
        return volumes
    }

    private func container(_ name: JSON, _ image: JSON) -> JSON {
        let security: JSON = [
            "allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": ["drop": ["ALL"]],
        ]
        let mounts: [JSON] = self.volumes.map { ["name": .string($0.name), "mountPath": .string($0.path)] }
        return [
            "name": name, "image": image, "securityContext": security, "volumeMounts": .array(mounts),
            "resources": self.spec["resources"] ?? [:],
        ]
    }

    /// Some volume drivers make every file group-writable at each mount, and the daemon refuses such a store.
    private func storeProtection(_ image: JSON) -> JSON {
        let command: JSON = ["sh", "-c", #"[ ! -d "$0" ] || chmod -R go= "$0""#, .string("\(Self.state)/store")]
        return self.container("protect-store", image).setting("command", to: command)
    }

    private func daemon(_ image: JSON) -> JSON {
        let scheme: JSON = self.usesTLS ? "HTTPS" : "HTTP"
        func probe(_ path: JSON, failures: JSON) -> JSON {
            [
                "httpGet": ["path": path, "port": .int(Self.port), "scheme": scheme], "timeoutSeconds": 5,
                "failureThreshold": failures,
            ]
        }
        let secrets: [JSON] = self.spec["envSecret"].map { [["secretRef": ["name": $0]]] } ?? []
        let settings: JSON = [
            "args": ["serve"],
            "env": [["name": "SELFHEAL_CONFIG", "value": .string("/config/\(Self.configurationFile)")]],
            "envFrom": .array(secrets), "ports": [["name": "http", "containerPort": .int(Self.port)]],
            "startupProbe": probe("/health", failures: 30), "livenessProbe": probe("/health", failures: 6),
            "readinessProbe": probe("/ready", failures: 3),
        ]
        return .object((self.container("selfheal", image).members ?? []) + (settings.members ?? []))
    }
}

extension JSON {
    fileprivate func setting(_ name: String, to value: JSON) -> JSON {
        .object((self.members ?? []).filter { $0.name != name } + [JSONMember(name, value)])
    }

    fileprivate func setting(_ section: String, _ name: String, to value: JSON) -> JSON {
        self.setting(section, to: (self[section] ?? [:]).setting(name, to: value))
    }
}
