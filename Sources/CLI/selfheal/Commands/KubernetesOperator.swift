// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CurlTransfer
import HealerOperator
import KubernetesAPI
import RunPlan

struct KubernetesOperator: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "operator",
        abstract: "Run the Kubernetes operator, which deploys a daemon for each KafkaHealer resource.",
        discussion: """
            The Helm chart runs this command with 'operator.enabled=true'. It needs no configuration file, and logs to \
            standard error.
            """
    )

    @Option(help: "The namespace whose KafkaHealer resources are reconciled.")
    var namespace: String

    @Option(help: "The image of daemons whose resource names none.")
    var image: String

    @Option(help: "The service account of the daemons.")
    var serviceAccount = "default"

    @Option(
        name: .customLong("user-id"),
        help: "The user and group of the daemons, or 'platform' if the platform assigns them."
    )
    var userID = "65532"

    @Option(help: "A kubeconfig file, in place of the pod's service account.")
    var kubeconfig: String?

    func validate() throws {
        for name in [self.namespace, self.serviceAccount] where !KubernetesName.isValid(name) {
            throw ValidationError("'\(name)' is not a valid Kubernetes name")
        }
        guard self.userID == "platform" || (Int32(self.userID) ?? 0) > 0 else {
            throw ValidationError("--user-id must be a number from 1 to \(Int32.max), or 'platform'")
        }
    }

    func run() async throws {
        let access = self.kubeconfig.map { KubernetesAccess(kubeconfig: $0, context: nil) } ?? .inCluster
        let healerOperator = HealerOperator(
            client: KubernetesClient(access, transfer: CurlTransfer()),
            namespace: self.namespace,
            image: self.image,
            serviceAccount: self.serviceAccount,
            userID: Int64(self.userID)
        ) { Terminal.printMessage($0) }
        do {
            try await healerOperator.check()
        } catch {
            Terminal.printMessage("cannot list the KafkaHealer resources: \(error.message)")
            Terminal.printMessage(
                "help: the Helm chart installs their definition and roles; outside a pod, pass --kubeconfig"
            )
            throw ExitCode.weFailed
        }
        Terminal.printMessage("reconciling the KafkaHealer resources of the namespace '\(self.namespace)'")
        await healerOperator.run()
    }
}
