// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Backups
import CurlTransfer
import Doctor
import Failover
import HTTPRequests
import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration

/// Tries what the daemon will need from S3 and etcd.
struct ServiceChecks: Sendable {
    let configuration: SelfhealConfiguration
    /// The limit for each request.
    let timeout: Duration

    func findings() async -> [Finding] {
        async let bucket = self.bucket()
        let transfer = CurlTransfer()
        let gateway = EtcdGateway(
            transfer: transfer,
            inventory: self.configuration.inventory,
            secrets: self.configuration.secrets,
            timeout: self.timeout
        )
        var findings: [Finding] = []
        for server in self.configuration.highAvailability.etcdEndpoints {
            findings += await Self.etcd(gateway, at: server, key: "selfheal/doctor/leader", for: "the leader's lease")
        }
        if let failover = self.failover, failover.service == .etcd {
            for server in failover.urls {
                findings += await Self.etcd(
                    gateway,
                    at: server,
                    key: "\(failover.prefix)/lock",
                    for: "the failover lock"
                )
            }
        }
        await transfer.shutdown()
        return await findings + bucket
    }

    private var failover: FailoverSettings? {
        var values: [String: String] = [:]
        var used: [Secret<String>] = []
        for setting in self.configuration.settings where setting.name.value.hasPrefix("coordination_") {
            values[setting.name.value] = try? self.configuration.secrets.reveal(setting.value.value, used: &used)
        }
        return try? FailoverSettings(values, primary: "", secondary: "")
    }

    private static func etcd(_ gateway: EtcdGateway, at server: String, key: String, for use: String) async -> [Finding]
    {
        do throws(EtcdGateway.Failure) {
            try await gateway.checkAccess(to: key, at: server)
            return []
        } catch {
            let remedy = "check etcd, its entry under 'endpoints', and that the user may read and write '\(key)'"
            return [Finding("etcd", .wrong, "\(use) cannot be taken: \(error.message)", remedy: remedy)]
        }
    }

    private func bucket() async -> [Finding] {
        let settings = self.configuration.backup
        guard settings.schedule != nil, case .bucket? = settings.storage else {
            return []
        }
        do throws(BackupError) {
            _ = try settings.keys()
            let location = try BackupLocation(nil, settings: settings, environment: Environment.all)
            try await location.checkBucket(timeout: self.timeout)
            return []
        } catch {
            var finding = Finding("backup", .wrong, message: error.description)
            finding.remedy =
                finding.remedy ?? "check the bucket and its policy, and run 'doctor' with the daemon's AWS_* variables"
            return [finding]
        }
    }
}
