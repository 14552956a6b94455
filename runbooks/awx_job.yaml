# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: awx_job
title: Run an AWX job template on some nodes, and follow the job to its end
severity: warning
description: |
  Launches an AWX job template for the named nodes, follows the job, and cancels it if the run ends first.

  AWX ignores the limit of a launch unless the template prompts for one, and the job then runs on all of the template's
  hosts. The runbook therefore reads the template before the launch, and checks the job's limit after it.

parameters:
  template: { type: int, description: The id of the job template }
  nodes: { type: nodes, description: "The nodes to run it on, at most 50" }
  timeout: { type: duration, default: 30m, description: The time after which the job is cancelled }

settings:
  awx_api: { type: string, default: "http://localhost/api/v2", description: "The address of AWX's API, without a final slash" }
  ansible_names: { type: enum, values: [name, host], default: name, description: "The key of a node that is its name in Ansible's inventory" }

define:
  names: parameters.nodes.map(n, n.name).join(', ')
  hosts: "parameters.nodes.map(n, settings.ansible_names == 'host' ? n.host : n.name).distinct()"
  job: steps.launch.outputs.job
  recap: >-
    steps.read_hosts.result.json.results.map(h, '%s: ok=%d changed=%d unreachable=%d failed=%d'
    .format([h.host_name, int(h.ok), int(h.changed), int(h.dark), int(h.failures)])).join('\n')

deadline: 12h
locks: [cluster]

assume:
  prints: ['{"job": 1, "limit": "kafka1"}']
properties:
  - before: { first: read_template, then: launch }
  - before: { first: read_groups, then: launch }
  - every_path: { notifies: oncall }
  - every_path: { ends_within: 12h15m }    # the deadline, plus the time to cancel the job and to notify
  - possible: { ends: succeeded }

report_to: [oncall]
steps:
  # An empty limit would select every host. The results of more hosts may exceed the size of a response.
  - title: There are 1 to 50 nodes
    ensure: size(parameters.nodes) > 0 && size(parameters.nodes) <= 50
    else: { severity: warning, escalate: "No job was launched: 'nodes' must name 1 to 50 nodes." }
  - id: read_template
    title: Read the template
    request: { url: "${{ settings.awx_api }}/job_templates/${{ parameters.template }}/launch/" }
    retry: { attempts: 3 }
    outputs:
      takes_limit: { type: bool, from: ask_limit_on_launch }
      slices: { type: int, from: defaults.job_slice_count }
      inventory: { type: int, from: defaults.inventory.id }
  - title: The template takes a limit, and is not sliced   # a sliced template starts a workflow in place of a job
    ensure: steps.read_template.outputs.takes_limit && steps.read_template.outputs.slices <= 1
    else:
      severity: warning
      escalate: >-
        No job was launched: template ${{ parameters.template }} ${{ steps.read_template.outputs.takes_limit
        ? 'is sliced. Set its job slicing to 1'
        : 'would ignore the limit and run on all of its hosts. Turn on "Prompt on launch" for its limit' }}.
  - id: read_groups
    title: Look for groups with the names of the nodes
    request: { url: "${{ settings.awx_api }}/inventories/${{ steps.read_template.outputs.inventory }}/groups/?page_size=1&name__in=${{ hosts.join(',') }}" }
    retry: { attempts: 3 }
    outputs: { count: { type: int } }
  - title: No name is a group              # the limit would select all of its hosts
    ensure: steps.read_groups.outputs.count == 0
    else:
      severity: warning
      escalate: >-
        No job was launched: the inventory of template ${{ parameters.template }} has a group with the name of a node in
        ${{ hosts.join(',') }}, and the job could run on the whole group. Rename the group or the node.

  - id: launch
    title: Launch the job
    request:
      method: POST
      url: "${{ settings.awx_api }}/job_templates/${{ parameters.template }}/launch/"
      headers: { Content-Type: application/json }
      body: "${{ toJSON({'limit': hosts.join(',')}) }}"
      effect: changes
      expect_status: 201
    outputs:
      job: { type: int }
      limit: { type: string }
    if_in_doubt:
      escalate: >-
        Template ${{ parameters.template }} may have been launched: ${{ run.reason }}. Check its jobs in AWX, then run
        'selfheal settle ${{ run.id }} launch --happened --reason TEXT' (or --not-happened).
  - title: The job has the limit           # the template may have changed since it was read
    ensure: steps.launch.outputs.limit == hosts.join(',')
    else: AWX ignored the limit of job ${{ job }}, which may have changed other hosts.
  - id: follow
    title: Wait until the job has ended
    wait:
      http: { url: "${{ settings.awx_api }}/jobs/${{ job }}/" }
      # AWX stores the hosts' results some time after the job has ended.
      until: >-
        result.outputs.status in ['error', 'canceled']
        || (result.outputs.status in ['successful', 'failed'] && result.outputs.has_results)
    outputs:
      status: { type: enum, values: [new, pending, waiting, running, successful, failed, error, canceled] }
      has_results: { type: bool, from: event_processing_finished }
    timeout: parameters.timeout
  - id: read_hosts
    title: Read the result of each host
    request: { url: "${{ settings.awx_api }}/jobs/${{ job }}/job_host_summaries/?page_size=50" }
    max_output: 1MiB
    retry: { attempts: 3 }
    outputs: { count: { type: int } }
  - title: Did the job succeed on exactly these hosts?   # it is also successful if none of its plays matches a host
    if: steps.follow.outputs.status == 'successful' && steps.read_hosts.outputs.count == size(hosts)
    then:
      - finish: { outcome: succeeded, message: "AWX job ${{ job }} succeeded on ${{ names }}.\n${{ recap }}" }
  - finish:
      outcome: failed
      message: |-
        AWX job ${{ job }} did not succeed on exactly ${{ names }}. Its status is '${{ steps.follow.outputs.status }}'. Hosts with a result: ${{ steps.read_hosts.outputs.count }}.
        ${{ recap }}

finally:
  - title: Is the job unfinished?
    if: steps.launch.succeeded && !steps.follow.succeeded
    then:
      - id: cancel_job
        title: Cancel the job
        request:
          method: POST
          url: "${{ settings.awx_api }}/jobs/${{ job }}/cancel/"
          effect: changes
          expect_status: [202, 405]        # 405 if the job has ended
          repeat: safe                     # a job can be cancelled twice
        retry: { attempts: 3 }
        deadline: 2m
        if_failed: continue
        if_in_doubt: continue
      - id: tell_cancellation
        title: Report the cancellation
        notify:
          channels: [oncall]
          severity: critical
          message: >-
            AWX job ${{ job }}, with the limit '${{ steps.launch.outputs.limit }}' for ${{ names }},
            ${{ steps.cancel_job.succeeded ? 'is being cancelled or had ended. Its hosts may be partly changed.'
            : 'could not be cancelled and may still be running: ' + run.reason }}
