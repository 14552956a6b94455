// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

struct Selfheal: AsyncParsableCommand {
    static let version = "0.6.0"

    static let configuration = CommandConfiguration(
        commandName: "selfheal",
        abstract: "Check, test and run operational runbooks.",
        discussion: """
            Preview a runbook with 'check', 'test' and 'run --dry-run', which change nothing. 'verify', 'simulate' and \
            'plan' examine it in more detail.
            """,
        version: Selfheal.version,
        groupedSubcommands: [
            CommandGroup(
                name: "Everyday",
                subcommands: [
                    Init.self, Check.self, TestCommand.self, Run.self, StatusCommand.self, Approve.self, Runs.self,
                    Show.self, MaintenanceCommand.self, FreezeCommand.self,
                ]
            ),
            CommandGroup(
                name: "On-call",
                subcommands: [
                    Why.self, Diagnose.self, Deny.self, Confirm.self, Answer.self, Acknowledge.self, PauseCommand.self,
                    Resume.self, RetryCommand.self, Cancel.self, Settle.self, CloseCommand.self, Unfreeze.self,
                    Exec.self, ProbeCommand.self, Report.self, LoginLink.self,
                ]
            ),
            CommandGroup(
                name: "Authoring",
                subcommands: [
                    New.self, LibraryCommand.self, PlanCommand.self, Simulate.self, Verify.self, ReplayCommand.self,
                    Graph.self, Eval.self, Explain.self, SchemaCommand.self, LSP.self, Incidents.self, Lab.self,
                ]
            ),
            CommandGroup(
                name: "Kafka",
                subcommands: [KafkaCommand.self, FailoverCommandLine.self]
            ),
            CommandGroup(
                name: "Administration",
                subcommands: [
                    Serve.self, DoctorCommand.self, ConfigCommand.self, InventoryCommand.self, Notify.self,
                    TokenCommand.self, AuditCommand.self, BackupCommand.self, Restore.self, StoreCommand.self,
                    ClusterCommand.self, Capacity.self, Logs.self, DebugCommand.self, SupportBundleCommand.self,
                    KubernetesOperator.self,
                ]
            ),
        ]
    )
}
