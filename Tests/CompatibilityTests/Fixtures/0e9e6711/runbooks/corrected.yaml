runbook: corrected
title: Decisions that later releases make differently
parameters:
  reason: { type: string, default: "INC#42" }
steps:
  - id: list
    run: { local: true, command: [seq, "20000"], effect: reads }
  - id: use_cut_text
    run: { local: true, command: [wc, -l], stdin: "${{ steps.list.results[0].stdout }}", effect: reads }
  - id: value_in_url
    request: { url: "http://127.0.0.1:19480/health?reason=${{ parameters.reason }}&dryrun=true" }
  - id: restart_in_doubt
    request: { method: POST, url: "http://127.0.0.1:19481/restart", effect: restarts }
    timeout: 2s
    verify: { http: { url: "http://127.0.0.1:19480/health" }, expect: result.status == 200 }
  - id: ask
    approve: { message: "Clean up?", from: [role:sre], timeout: 36500d, on_timeout: refused }
finally:
  - id: failed_cleanup
    run: { local: true, command: ["false"], effect: changes }
  - id: skipped_cleanup
    run: { local: true, command: [sh, -c, 'echo cleanup >>"${FIXTURE_LEDGER:?}"'], effect: changes }
