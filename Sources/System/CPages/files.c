// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Generated from console, console/style, docs/language, examples/incidents, runbooks by 'make generate'. Do not edit.

#include "CPages.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const cpages_file files[] = {
{"console/approval.mustache", (const unsigned char[]){
#embed "../../../console/approval.mustache" suffix(,)
0}},
{"console/audit.mustache", (const unsigned char[]){
#embed "../../../console/audit.mustache" suffix(,)
0}},
{"console/clusters.mustache", (const unsigned char[]){
#embed "../../../console/clusters.mustache" suffix(,)
0}},
{"console/console.js", (const unsigned char[]){
#embed "../../../console/console.js" suffix(,)
0}},
{"console/description.mustache", (const unsigned char[]){
#embed "../../../console/description.mustache" suffix(,)
0}},
{"console/disabled.mustache", (const unsigned char[]){
#embed "../../../console/disabled.mustache" suffix(,)
0}},
{"console/durations.mustache", (const unsigned char[]){
#embed "../../../console/durations.mustache" suffix(,)
0}},
{"console/failure.mustache", (const unsigned char[]){
#embed "../../../console/failure.mustache" suffix(,)
0}},
{"console/hold.mustache", (const unsigned char[]){
#embed "../../../console/hold.mustache" suffix(,)
0}},
{"console/icon.svg", (const unsigned char[]){
#embed "../../../console/icon.svg" suffix(,)
0}},
{"console/input.mustache", (const unsigned char[]){
#embed "../../../console/input.mustache" suffix(,)
0}},
{"console/layout.mustache", (const unsigned char[]){
#embed "../../../console/layout.mustache" suffix(,)
0}},
{"console/line.mustache", (const unsigned char[]){
#embed "../../../console/line.mustache" suffix(,)
0}},
{"console/login.mustache", (const unsigned char[]){
#embed "../../../console/login.mustache" suffix(,)
0}},
{"console/needs.mustache", (const unsigned char[]){
#embed "../../../console/needs.mustache" suffix(,)
0}},
{"console/node.mustache", (const unsigned char[]){
#embed "../../../console/node.mustache" suffix(,)
0}},
{"console/overview-map.mustache", (const unsigned char[]){
#embed "../../../console/overview-map.mustache" suffix(,)
0}},
{"console/overview-problem.mustache", (const unsigned char[]){
#embed "../../../console/overview-problem.mustache" suffix(,)
0}},
{"console/overview-runs.mustache", (const unsigned char[]){
#embed "../../../console/overview-runs.mustache" suffix(,)
0}},
{"console/overview.mustache", (const unsigned char[]){
#embed "../../../console/overview.mustache" suffix(,)
0}},
{"console/pieces.mustache", (const unsigned char[]){
#embed "../../../console/pieces.mustache" suffix(,)
0}},
{"console/plan.mustache", (const unsigned char[]){
#embed "../../../console/plan.mustache" suffix(,)
0}},
{"console/plot-frame.mustache", (const unsigned char[]){
#embed "../../../console/plot-frame.mustache" suffix(,)
0}},
{"console/plots.mustache", (const unsigned char[]){
#embed "../../../console/plots.mustache" suffix(,)
0}},
{"console/preview.mustache", (const unsigned char[]){
#embed "../../../console/preview.mustache" suffix(,)
0}},
{"console/properties.mustache", (const unsigned char[]){
#embed "../../../console/properties.mustache" suffix(,)
0}},
{"console/question.mustache", (const unsigned char[]){
#embed "../../../console/question.mustache" suffix(,)
0}},
{"console/report-text.mustache", (const unsigned char[]){
#embed "../../../console/report-text.mustache" suffix(,)
0}},
{"console/report.mustache", (const unsigned char[]){
#embed "../../../console/report.mustache" suffix(,)
0}},
{"console/requested.mustache", (const unsigned char[]){
#embed "../../../console/requested.mustache" suffix(,)
0}},
{"console/retry.mustache", (const unsigned char[]){
#embed "../../../console/retry.mustache" suffix(,)
0}},
{"console/run-axis.mustache", (const unsigned char[]){
#embed "../../../console/run-axis.mustache" suffix(,)
0}},
{"console/run-failure.mustache", (const unsigned char[]){
#embed "../../../console/run-failure.mustache" suffix(,)
0}},
{"console/run-loop.mustache", (const unsigned char[]){
#embed "../../../console/run-loop.mustache" suffix(,)
0}},
{"console/run-node.mustache", (const unsigned char[]){
#embed "../../../console/run-node.mustache" suffix(,)
0}},
{"console/run-output.mustache", (const unsigned char[]){
#embed "../../../console/run-output.mustache" suffix(,)
0}},
{"console/run-row.mustache", (const unsigned char[]){
#embed "../../../console/run-row.mustache" suffix(,)
0}},
{"console/run-table.mustache", (const unsigned char[]){
#embed "../../../console/run-table.mustache" suffix(,)
0}},
{"console/run.mustache", (const unsigned char[]){
#embed "../../../console/run.mustache" suffix(,)
0}},
{"console/runbook-item.mustache", (const unsigned char[]){
#embed "../../../console/runbook-item.mustache" suffix(,)
0}},
{"console/runbook-row.mustache", (const unsigned char[]){
#embed "../../../console/runbook-row.mustache" suffix(,)
0}},
{"console/runbook.mustache", (const unsigned char[]){
#embed "../../../console/runbook.mustache" suffix(,)
0}},
{"console/runbooks.mustache", (const unsigned char[]){
#embed "../../../console/runbooks.mustache" suffix(,)
0}},
{"console/runs.mustache", (const unsigned char[]){
#embed "../../../console/runs.mustache" suffix(,)
0}},
{"console/sentence.mustache", (const unsigned char[]){
#embed "../../../console/sentence.mustache" suffix(,)
0}},
{"console/started.mustache", (const unsigned char[]){
#embed "../../../console/started.mustache" suffix(,)
0}},
{"console/state.mustache", (const unsigned char[]){
#embed "../../../console/state.mustache" suffix(,)
0}},
{"console/step.mustache", (const unsigned char[]){
#embed "../../../console/step.mustache" suffix(,)
0}},
{"console/time.mustache", (const unsigned char[]){
#embed "../../../console/time.mustache" suffix(,)
0}},
{"console/token.mustache", (const unsigned char[]){
#embed "../../../console/token.mustache" suffix(,)
0}},
{"console/style/approval.css", (const unsigned char[]){
#embed "../../../console/style/approval.css" suffix(,)
0}},
{"console/style/base.css", (const unsigned char[]){
#embed "../../../console/style/base.css" suffix(,)
0}},
{"console/style/history.css", (const unsigned char[]){
#embed "../../../console/style/history.css" suffix(,)
0}},
{"console/style/node.css", (const unsigned char[]){
#embed "../../../console/style/node.css" suffix(,)
0}},
{"console/style/overview.css", (const unsigned char[]){
#embed "../../../console/style/overview.css" suffix(,)
0}},
{"console/style/run.css", (const unsigned char[]){
#embed "../../../console/style/run.css" suffix(,)
0}},
{"console/style/runbook.css", (const unsigned char[]){
#embed "../../../console/style/runbook.css" suffix(,)
0}},
{"docs/language/README.md", (const unsigned char[]){
#embed "../../../docs/language/README.md" suffix(,)
0}},
{"docs/language/approve.md", (const unsigned char[]){
#embed "../../../docs/language/approve.md" suffix(,)
0}},
{"docs/language/call.md", (const unsigned char[]){
#embed "../../../docs/language/call.md" suffix(,)
0}},
{"docs/language/choose.md", (const unsigned char[]){
#embed "../../../docs/language/choose.md" suffix(,)
0}},
{"docs/language/cleanup.md", (const unsigned char[]){
#embed "../../../docs/language/cleanup.md" suffix(,)
0}},
{"docs/language/confirm.md", (const unsigned char[]){
#embed "../../../docs/language/confirm.md" suffix(,)
0}},
{"docs/language/expressions.md", (const unsigned char[]){
#embed "../../../docs/language/expressions.md" suffix(,)
0}},
{"docs/language/file.md", (const unsigned char[]){
#embed "../../../docs/language/file.md" suffix(,)
0}},
{"docs/language/finish.md", (const unsigned char[]){
#embed "../../../docs/language/finish.md" suffix(,)
0}},
{"docs/language/for_each.md", (const unsigned char[]){
#embed "../../../docs/language/for_each.md" suffix(,)
0}},
{"docs/language/locks.md", (const unsigned char[]){
#embed "../../../docs/language/locks.md" suffix(,)
0}},
{"docs/language/notify.md", (const unsigned char[]){
#embed "../../../docs/language/notify.md" suffix(,)
0}},
{"docs/language/outputs.md", (const unsigned char[]){
#embed "../../../docs/language/outputs.md" suffix(,)
0}},
{"docs/language/parallel.md", (const unsigned char[]){
#embed "../../../docs/language/parallel.md" suffix(,)
0}},
{"docs/language/parameters.md", (const unsigned char[]){
#embed "../../../docs/language/parameters.md" suffix(,)
0}},
{"docs/language/pause.md", (const unsigned char[]){
#embed "../../../docs/language/pause.md" suffix(,)
0}},
{"docs/language/probe.md", (const unsigned char[]){
#embed "../../../docs/language/probe.md" suffix(,)
0}},
{"docs/language/request.md", (const unsigned char[]){
#embed "../../../docs/language/request.md" suffix(,)
0}},
{"docs/language/routes.md", (const unsigned char[]){
#embed "../../../docs/language/routes.md" suffix(,)
0}},
{"docs/language/rules.md", (const unsigned char[]){
#embed "../../../docs/language/rules.md" suffix(,)
0}},
{"docs/language/run.md", (const unsigned char[]){
#embed "../../../docs/language/run.md" suffix(,)
0}},
{"docs/language/set.md", (const unsigned char[]){
#embed "../../../docs/language/set.md" suffix(,)
0}},
{"docs/language/structure.md", (const unsigned char[]){
#embed "../../../docs/language/structure.md" suffix(,)
0}},
{"docs/language/syntax.md", (const unsigned char[]){
#embed "../../../docs/language/syntax.md" suffix(,)
0}},
{"docs/language/undo.md", (const unsigned char[]){
#embed "../../../docs/language/undo.md" suffix(,)
0}},
{"docs/language/wait.md", (const unsigned char[]){
#embed "../../../docs/language/wait.md" suffix(,)
0}},
{"examples/incidents/aws_2017_wrong_argument.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/aws_2017_wrong_argument.scenario.yaml" suffix(,)
0}},
{"examples/incidents/aws_2017_wrong_argument.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/aws_2017_wrong_argument.yaml" suffix(,)
0}},
{"examples/incidents/aws_2025_stale_check.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/aws_2025_stale_check.scenario.yaml" suffix(,)
0}},
{"examples/incidents/aws_2025_stale_check.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/aws_2025_stale_check.yaml" suffix(,)
0}},
{"examples/incidents/bitnami_32542_empty_majority.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/bitnami_32542_empty_majority.scenario.yaml" suffix(,)
0}},
{"examples/incidents/bitnami_32542_empty_majority.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/bitnami_32542_empty_majority.yaml" suffix(,)
0}},
{"examples/incidents/broker_cascade.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/broker_cascade.scenario.yaml" suffix(,)
0}},
{"examples/incidents/broker_cascade.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/broker_cascade.yaml" suffix(,)
0}},
{"examples/incidents/failover_data_loss.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/failover_data_loss.scenario.yaml" suffix(,)
0}},
{"examples/incidents/failover_data_loss.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/failover_data_loss.yaml" suffix(,)
0}},
{"examples/incidents/github_2018_hasty_failover.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/github_2018_hasty_failover.scenario.yaml" suffix(,)
0}},
{"examples/incidents/github_2018_hasty_failover.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/github_2018_hasty_failover.yaml" suffix(,)
0}},
{"examples/incidents/google_diskerase_empty_set.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/google_diskerase_empty_set.scenario.yaml" suffix(,)
0}},
{"examples/incidents/google_diskerase_empty_set.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/google_diskerase_empty_set.yaml" suffix(,)
0}},
{"examples/incidents/honeycomb_2017_quorum_that_flaps.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/honeycomb_2017_quorum_that_flaps.scenario.yaml" suffix(,)
0}},
{"examples/incidents/honeycomb_2017_quorum_that_flaps.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/honeycomb_2017_quorum_that_flaps.yaml" suffix(,)
0}},
{"examples/incidents/honeycomb_2025_parallel_removal.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/honeycomb_2025_parallel_removal.scenario.yaml" suffix(,)
0}},
{"examples/incidents/honeycomb_2025_parallel_removal.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/honeycomb_2025_parallel_removal.yaml" suffix(,)
0}},
{"examples/incidents/pagerduty_2015_poison_packet.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/pagerduty_2015_poison_packet.scenario.yaml" suffix(,)
0}},
{"examples/incidents/pagerduty_2015_poison_packet.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/pagerduty_2015_poison_packet.yaml" suffix(,)
0}},
{"examples/incidents/pagerduty_2025_restart_loop.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/pagerduty_2025_restart_loop.scenario.yaml" suffix(,)
0}},
{"examples/incidents/pagerduty_2025_restart_loop.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/pagerduty_2025_restart_loop.yaml" suffix(,)
0}},
{"examples/incidents/pagerduty_symptom_restarted.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/pagerduty_symptom_restarted.scenario.yaml" suffix(,)
0}},
{"examples/incidents/pagerduty_symptom_restarted.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/pagerduty_symptom_restarted.yaml" suffix(,)
0}},
{"examples/incidents/seed_cascade_timeline.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/seed_cascade_timeline.scenario.yaml" suffix(,)
0}},
{"examples/incidents/seed_cascade_timeline.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/seed_cascade_timeline.yaml" suffix(,)
0}},
{"examples/incidents/seed_failover_data_loss.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/seed_failover_data_loss.scenario.yaml" suffix(,)
0}},
{"examples/incidents/seed_failover_data_loss.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/seed_failover_data_loss.yaml" suffix(,)
0}},
{"examples/incidents/slack_2022_gone_or_restarting.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/slack_2022_gone_or_restarting.scenario.yaml" suffix(,)
0}},
{"examples/incidents/slack_2022_gone_or_restarting.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/slack_2022_gone_or_restarting.yaml" suffix(,)
0}},
{"examples/incidents/strimzi_1001_bad_configuration.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/strimzi_1001_bad_configuration.scenario.yaml" suffix(,)
0}},
{"examples/incidents/strimzi_1001_bad_configuration.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/strimzi_1001_bad_configuration.yaml" suffix(,)
0}},
{"examples/incidents/strimzi_5263_recovery_cut_short.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/strimzi_5263_recovery_cut_short.scenario.yaml" suffix(,)
0}},
{"examples/incidents/strimzi_5263_recovery_cut_short.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/strimzi_5263_recovery_cut_short.yaml" suffix(,)
0}},
{"examples/incidents/wikimedia_2016_clients_pile_up.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/wikimedia_2016_clients_pile_up.scenario.yaml" suffix(,)
0}},
{"examples/incidents/wikimedia_2016_clients_pile_up.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/wikimedia_2016_clients_pile_up.yaml" suffix(,)
0}},
{"examples/incidents/wikimedia_2016_restart_of_all.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/wikimedia_2016_restart_of_all.scenario.yaml" suffix(,)
0}},
{"examples/incidents/wikimedia_2016_restart_of_all.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/wikimedia_2016_restart_of_all.yaml" suffix(,)
0}},
{"examples/incidents/wikimedia_2017_node_by_node.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/wikimedia_2017_node_by_node.scenario.yaml" suffix(,)
0}},
{"examples/incidents/wikimedia_2017_node_by_node.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/wikimedia_2017_node_by_node.yaml" suffix(,)
0}},
{"examples/incidents/wikimedia_2023_restarted_for_ever.scenario.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/wikimedia_2023_restarted_for_ever.scenario.yaml" suffix(,)
0}},
{"examples/incidents/wikimedia_2023_restarted_for_ever.yaml", (const unsigned char[]){
#embed "../../../examples/incidents/wikimedia_2023_restarted_for_ever.yaml" suffix(,)
0}},
{"runbooks/abort_hanging_transaction.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/abort_hanging_transaction.test.yaml" suffix(,)
0}},
{"runbooks/abort_hanging_transaction.yaml", (const unsigned char[]){
#embed "../../../runbooks/abort_hanging_transaction.yaml" suffix(,)
0}},
{"runbooks/ansible.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/ansible.test.yaml" suffix(,)
0}},
{"runbooks/ansible.yaml", (const unsigned char[]){
#embed "../../../runbooks/ansible.yaml" suffix(,)
0}},
{"runbooks/awx_job.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/awx_job.test.yaml" suffix(,)
0}},
{"runbooks/awx_job.yaml", (const unsigned char[]){
#embed "../../../runbooks/awx_job.yaml" suffix(,)
0}},
{"runbooks/broker_disk_full.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/broker_disk_full.test.yaml" suffix(,)
0}},
{"runbooks/broker_disk_full.yaml", (const unsigned char[]){
#embed "../../../runbooks/broker_disk_full.yaml" suffix(,)
0}},
{"runbooks/cascade_failure.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/cascade_failure.test.yaml" suffix(,)
0}},
{"runbooks/cascade_failure.yaml", (const unsigned char[]){
#embed "../../../runbooks/cascade_failure.yaml" suffix(,)
0}},
{"runbooks/certificate_expiry.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/certificate_expiry.test.yaml" suffix(,)
0}},
{"runbooks/certificate_expiry.yaml", (const unsigned char[]){
#embed "../../../runbooks/certificate_expiry.yaml" suffix(,)
0}},
{"runbooks/clear_reassignment.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/clear_reassignment.test.yaml" suffix(,)
0}},
{"runbooks/clear_reassignment.yaml", (const unsigned char[]){
#embed "../../../runbooks/clear_reassignment.yaml" suffix(,)
0}},
{"runbooks/consumer_lag.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/consumer_lag.test.yaml" suffix(,)
0}},
{"runbooks/consumer_lag.yaml", (const unsigned char[]){
#embed "../../../runbooks/consumer_lag.yaml" suffix(,)
0}},
{"runbooks/cruise_control_rebalance.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/cruise_control_rebalance.test.yaml" suffix(,)
0}},
{"runbooks/cruise_control_rebalance.yaml", (const unsigned char[]){
#embed "../../../runbooks/cruise_control_rebalance.yaml" suffix(,)
0}},
{"runbooks/drain_broker.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/drain_broker.test.yaml" suffix(,)
0}},
{"runbooks/drain_broker.yaml", (const unsigned char[]){
#embed "../../../runbooks/drain_broker.yaml" suffix(,)
0}},
{"runbooks/failover_checks.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_checks.test.yaml" suffix(,)
0}},
{"runbooks/failover_checks.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_checks.yaml" suffix(,)
0}},
{"runbooks/failover_clients.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_clients.test.yaml" suffix(,)
0}},
{"runbooks/failover_clients.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_clients.yaml" suffix(,)
0}},
{"runbooks/failover_fence.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_fence.test.yaml" suffix(,)
0}},
{"runbooks/failover_fence.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_fence.yaml" suffix(,)
0}},
{"runbooks/failover_mirror.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_mirror.test.yaml" suffix(,)
0}},
{"runbooks/failover_mirror.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_mirror.yaml" suffix(,)
0}},
{"runbooks/failover_outage.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_outage.test.yaml" suffix(,)
0}},
{"runbooks/failover_outage.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_outage.yaml" suffix(,)
0}},
{"runbooks/failover_rollback.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_rollback.test.yaml" suffix(,)
0}},
{"runbooks/failover_rollback.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_rollback.yaml" suffix(,)
0}},
{"runbooks/failover_switch.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_switch.test.yaml" suffix(,)
0}},
{"runbooks/failover_switch.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_switch.yaml" suffix(,)
0}},
{"runbooks/failover_witnesses.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_witnesses.test.yaml" suffix(,)
0}},
{"runbooks/failover_witnesses.yaml", (const unsigned char[]){
#embed "../../../runbooks/failover_witnesses.yaml" suffix(,)
0}},
{"runbooks/free_disk_space.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/free_disk_space.test.yaml" suffix(,)
0}},
{"runbooks/free_disk_space.yaml", (const unsigned char[]){
#embed "../../../runbooks/free_disk_space.yaml" suffix(,)
0}},
{"runbooks/kraft_quorum_loss.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/kraft_quorum_loss.test.yaml" suffix(,)
0}},
{"runbooks/kraft_quorum_loss.yaml", (const unsigned char[]){
#embed "../../../runbooks/kraft_quorum_loss.yaml" suffix(,)
0}},
{"runbooks/multi_dc_failback.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/multi_dc_failback.test.yaml" suffix(,)
0}},
{"runbooks/multi_dc_failback.yaml", (const unsigned char[]){
#embed "../../../runbooks/multi_dc_failback.yaml" suffix(,)
0}},
{"runbooks/multi_dc_failover.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/multi_dc_failover.test.yaml" suffix(,)
0}},
{"runbooks/multi_dc_failover.yaml", (const unsigned char[]){
#embed "../../../runbooks/multi_dc_failover.yaml" suffix(,)
0}},
{"runbooks/reboot_host.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/reboot_host.test.yaml" suffix(,)
0}},
{"runbooks/reboot_host.yaml", (const unsigned char[]){
#embed "../../../runbooks/reboot_host.yaml" suffix(,)
0}},
{"runbooks/recover_offline_partitions.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/recover_offline_partitions.test.yaml" suffix(,)
0}},
{"runbooks/recover_offline_partitions.yaml", (const unsigned char[]){
#embed "../../../runbooks/recover_offline_partitions.yaml" suffix(,)
0}},
{"runbooks/redis_failover.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/redis_failover.test.yaml" suffix(,)
0}},
{"runbooks/redis_failover.yaml", (const unsigned char[]){
#embed "../../../runbooks/redis_failover.yaml" suffix(,)
0}},
{"runbooks/repair_service.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/repair_service.test.yaml" suffix(,)
0}},
{"runbooks/repair_service.yaml", (const unsigned char[]){
#embed "../../../runbooks/repair_service.yaml" suffix(,)
0}},
{"runbooks/replace_broker_disk.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/replace_broker_disk.test.yaml" suffix(,)
0}},
{"runbooks/replace_broker_disk.yaml", (const unsigned char[]){
#embed "../../../runbooks/replace_broker_disk.yaml" suffix(,)
0}},
{"runbooks/restart_connect_tasks.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/restart_connect_tasks.test.yaml" suffix(,)
0}},
{"runbooks/restart_connect_tasks.yaml", (const unsigned char[]){
#embed "../../../runbooks/restart_connect_tasks.yaml" suffix(,)
0}},
{"runbooks/restart_http_service.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/restart_http_service.test.yaml" suffix(,)
0}},
{"runbooks/restart_http_service.yaml", (const unsigned char[]){
#embed "../../../runbooks/restart_http_service.yaml" suffix(,)
0}},
{"runbooks/restart_pod.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/restart_pod.test.yaml" suffix(,)
0}},
{"runbooks/restart_pod.yaml", (const unsigned char[]){
#embed "../../../runbooks/restart_pod.yaml" suffix(,)
0}},
{"runbooks/restart_service.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/restart_service.test.yaml" suffix(,)
0}},
{"runbooks/restart_service.yaml", (const unsigned char[]){
#embed "../../../runbooks/restart_service.yaml" suffix(,)
0}},
{"runbooks/restore_preferred_leaders.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/restore_preferred_leaders.test.yaml" suffix(,)
0}},
{"runbooks/restore_preferred_leaders.yaml", (const unsigned char[]){
#embed "../../../runbooks/restore_preferred_leaders.yaml" suffix(,)
0}},
{"runbooks/rolling_restart_controllers.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/rolling_restart_controllers.test.yaml" suffix(,)
0}},
{"runbooks/rolling_restart_controllers.yaml", (const unsigned char[]){
#embed "../../../runbooks/rolling_restart_controllers.yaml" suffix(,)
0}},
{"runbooks/rolling_restart_etcd.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/rolling_restart_etcd.test.yaml" suffix(,)
0}},
{"runbooks/rolling_restart_etcd.yaml", (const unsigned char[]){
#embed "../../../runbooks/rolling_restart_etcd.yaml" suffix(,)
0}},
{"runbooks/rolling_restart_kafka.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/rolling_restart_kafka.test.yaml" suffix(,)
0}},
{"runbooks/rolling_restart_kafka.yaml", (const unsigned char[]){
#embed "../../../runbooks/rolling_restart_kafka.yaml" suffix(,)
0}},
{"runbooks/rolling_restart_zookeeper.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/rolling_restart_zookeeper.test.yaml" suffix(,)
0}},
{"runbooks/rolling_restart_zookeeper.yaml", (const unsigned char[]){
#embed "../../../runbooks/rolling_restart_zookeeper.yaml" suffix(,)
0}},
{"runbooks/scale_statefulset.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/scale_statefulset.test.yaml" suffix(,)
0}},
{"runbooks/scale_statefulset.yaml", (const unsigned char[]){
#embed "../../../runbooks/scale_statefulset.yaml" suffix(,)
0}},
{"runbooks/under_replicated_partitions.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/under_replicated_partitions.test.yaml" suffix(,)
0}},
{"runbooks/under_replicated_partitions.yaml", (const unsigned char[]){
#embed "../../../runbooks/under_replicated_partitions.yaml" suffix(,)
0}},
{"runbooks/zookeeper_fence_retired.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/zookeeper_fence_retired.test.yaml" suffix(,)
0}},
{"runbooks/zookeeper_fence_retired.yaml", (const unsigned char[]){
#embed "../../../runbooks/zookeeper_fence_retired.yaml" suffix(,)
0}},
{"runbooks/zookeeper_hosts_lost.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/zookeeper_hosts_lost.test.yaml" suffix(,)
0}},
{"runbooks/zookeeper_hosts_lost.yaml", (const unsigned char[]){
#embed "../../../runbooks/zookeeper_hosts_lost.yaml" suffix(,)
0}},
{"runbooks/zookeeper_member_lost.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/zookeeper_member_lost.test.yaml" suffix(,)
0}},
{"runbooks/zookeeper_member_lost.yaml", (const unsigned char[]){
#embed "../../../runbooks/zookeeper_member_lost.yaml" suffix(,)
0}},
{"runbooks/zookeeper_quorum_loss.test.yaml", (const unsigned char[]){
#embed "../../../runbooks/zookeeper_quorum_loss.test.yaml" suffix(,)
0}},
{"runbooks/zookeeper_quorum_loss.yaml", (const unsigned char[]){
#embed "../../../runbooks/zookeeper_quorum_loss.yaml" suffix(,)
0}},
};

const cpages_file *cpages_files(size_t *count) {
    *count = sizeof files / sizeof *files;
    return files;
}
