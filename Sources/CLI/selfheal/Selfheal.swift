// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

struct Selfheal: AsyncParsableCommand {
    static let version = "0.2.0"

    static let configuration = CommandConfiguration(
        commandName: "selfheal",
        abstract: "Check, simulate, verify and run operational runbooks.",
        version: Selfheal.version,
        groupedSubcommands: [
            CommandGroup(
                name: "Runbooks",
                subcommands: [
                    Check.self, Eval.self, Explain.self, Graph.self, LSP.self, New.self, PlanCommand.self, Verify.self,
                    Simulate.self, TestCommand.self, Incidents.self, SchemaCommand.self, LibraryCommand.self,
                ]
            ),
            CommandGroup(
                name: "Runs",
                subcommands: [
                    Run.self, Exec.self, PauseCommand.self, Resume.self, RetryCommand.self, Runs.self, Show.self,
                    ReplayCommand.self,
                ]
            ),
            CommandGroup(
                name: "Daemon",
                subcommands: [
                    Serve.self, StatusCommand.self, Logs.self, Why.self, FreezeCommand.self, Unfreeze.self, Notify.self,
                    MaintenanceCommand.self,
                    ClusterCommand.self, KubernetesOperator.self, DebugCommand.self, SupportBundleCommand.self,
                ]
            ),
            CommandGroup(
                name: "Setup",
                subcommands: [
                    Init.self, InventoryCommand.self, ConfigCommand.self, DoctorCommand.self, ProbeCommand.self,
                    StoreCommand.self, Capacity.self,
                ]
            ),
            CommandGroup(
                name: "Operator",
                subcommands: [
                    Approve.self, Deny.self, Confirm.self, Answer.self, Acknowledge.self, Cancel.self, Settle.self,
                    CloseCommand.self,
                    KafkaCommand.self, FailoverCommandLine.self,
                    TokenCommand.self,
                    LoginLink.self, AuditCommand.self,
                ]
            ),
            CommandGroup(name: "Incidents", subcommands: [Diagnose.self, Report.self]),
            CommandGroup(name: "Backups", subcommands: [BackupCommand.self, Restore.self]),
            CommandGroup(name: "Lab", subcommands: [Lab.self]),
        ]
    )
}
