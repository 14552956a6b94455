# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Launches an AWX job template for the named nodes, follows the job, and cancels it if the run ends first.
#
# AWX ignores the limit of a launch unless the template prompts for one, and the job then runs on all of the template's
# hosts. The runbook therefore reads the template before the launch, and checks the job's limit after it.
runbook: awx_job
title: Run an AWX job template on some nodes, and follow the job to its end
severity: warning

parameters:
  template: { type: int, description: The id of the job template }
  nodes: { type: string, description: "The names of up to 50 nodes in the configuration, separated by commas" }
  timeout: { type: duration, default: 30m, description: The time after which the job is cancelled }

settings:
  awx_api: { type: string, default: "http://localhost/api/v2", description: "The address of AWX's API, without a final slash" }
  ansible_names: { type: enum, values: [name, host], default: name, description: "The key of a node that is its name in Ansible's inventory" }

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }
  others: { role: ansible }

deadline: 12h
locks: [cluster]

assume:
  nodes: { ensemble: 1, controllers: 1, brokers: 1 }   # no step reads the state of a node
  begin: { ensemble: [up] }
  prints: ['{"job": 1, "limit": "kafka1"}']
properties:
  - before: { first: read_template, then: launch }
  - every_path: { notifies: oncall }
  - every_path: { ends_within: 12h15m }    # the deadline, plus the time to cancel the job and to notify
  - possible: { ends: succeeded }

steps:
  - id: which_nodes
    set:
      chosen: (ensemble + controllers + brokers + others).filter(n, n.name in parameters.nodes.split(',')).distinct()
  - id: which_hosts
    set:
      hosts: "chosen.map(n, settings.ansible_names == 'host' ? n.host : n.name).distinct()"
  - id: are_nodes_known
    choose:
      # An empty limit would select every host. The results of more hosts may exceed the size of a response.
      - when: size(chosen) == size(parameters.nodes.split(',')) && size(chosen) <= 50
        next: read_template
      - otherwise: unknown_node
      - if_unknown: unknown_node

  - id: read_template
    request: { url: "${{ settings.awx_api }}/job_templates/${{ parameters.template }}/launch/" }
    retry: { attempts: 3 }
    outputs:
      takes_limit: { type: bool, from: ask_limit_on_launch }
      slices: { type: int, from: defaults.job_slice_count }
  - id: is_it_limited
    choose:
      # A sliced template starts a workflow in place of a job.
      - when: steps.read_template.outputs.takes_limit && steps.read_template.outputs.slices <= 1
        next: launch
      - otherwise: wrong_template
      - if_unknown: hand_over

  - id: launch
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
    if_in_doubt: may_have_launched
  - id: was_it_limited
    choose:
      - when: steps.launch.outputs.limit == hosts.join(',')
        next: follow
      - otherwise: limit_ignored           # the template was changed after it was read
      - if_unknown: hand_over

  - id: follow
    wait:
      http: { url: "${{ settings.awx_api }}/jobs/${{ steps.launch.outputs.job }}/" }
      # AWX stores the hosts' results some time after the job has ended.
      until: >-
        result.outputs.status in ['error', 'canceled']
        || (result.outputs.status in ['successful', 'failed'] && result.outputs.has_results)
      every: 5s
    outputs:
      status: { type: enum, values: [new, pending, waiting, running, successful, failed, error, canceled] }
      has_results: { type: bool, from: event_processing_finished }
    timeout: parameters.timeout
  - id: read_hosts
    request: { url: "${{ settings.awx_api }}/jobs/${{ steps.launch.outputs.job }}/job_host_summaries/?page_size=50" }
    retry: { attempts: 3 }
    outputs:
      count: { type: int }
  - id: summarize
    set:
      recap: >-
        steps.read_hosts.result.json.results.map(h,
        '%s: ok=%d changed=%d unreachable=%d failed=%d'.format([h.host_name, int(h.ok), int(h.changed), int(h.dark), int(h.failures)])).join('\n')
  - id: did_it_succeed
    choose:
      # A job is also successful if none of its plays matches a host.
      - when: steps.follow.outputs.status == 'successful' && steps.read_hosts.outputs.count == size(hosts)
        next: announce
      - otherwise: job_failed
      - if_unknown: hand_over
  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: "AWX job ${{ steps.launch.outputs.job }} succeeded on ${{ parameters.nodes }}.\n${{ recap }}"
  - id: done
    finish: { outcome: succeeded }

  - id: job_failed
    notify:
      channels: [oncall]
      severity: critical
      message: |-
        AWX job ${{ steps.launch.outputs.job }} did not succeed on exactly ${{ parameters.nodes }}. Its status is '${{ steps.follow.outputs.status }}'. Hosts with a result: ${{ steps.read_hosts.outputs.count }}.
        ${{ recap }}
  - id: failed
    finish: { outcome: failed, message: "AWX job ${{ steps.launch.outputs.job }} did not succeed on exactly the chosen nodes" }

  - id: unknown_node
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        No job was launched: '${{ parameters.nodes }}' must name 1 to 50 nodes of the configuration, each once, separated by commas.
        It can name the brokers (${{ size(brokers) }}), the controllers (${{ size(controllers) }}), the ZooKeeper members
        (${{ size(ensemble) }}) and the nodes with the role 'ansible' (${{ size(others) }}).
    next: refuse
  - id: wrong_template
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        No job was launched: template ${{ parameters.template }}
        ${{ steps.read_template.outputs.takes_limit ? 'is sliced. Set its job slicing to 1' : 'would ignore the limit and run on all of its hosts. Turn on "Prompt on launch" for its limit' }}.
  - id: refuse
    finish: { outcome: escalated, message: no job was launched }

  - id: limit_ignored
    finish: { outcome: escalated, message: "AWX ignored the limit of job ${{ steps.launch.outputs.job }}, which may have changed other hosts" }
  - id: may_have_launched
    notify:
      channels: [oncall]
      severity: critical
      message: "Template ${{ parameters.template }} may have been launched: ${{ run.reason }}. Check its jobs in AWX, then run 'selfheal settle ${{ run.id }} launch'."
    next: give_up
  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }

finally:
  - id: cancel_job
    when: steps.launch.succeeded && !steps.follow.succeeded
    request:
      method: POST
      url: "${{ settings.awx_api }}/jobs/${{ steps.launch.outputs.job }}/cancel/"
      effect: changes
      expect_status: [202, 405]            # 405 if the job has ended
      repeat: safe                         # a job can be cancelled twice
    retry: { attempts: 3 }
    deadline: 2m
    next: tell_cancellation
    if_failed: tell_cancellation
    if_in_doubt: tell_cancellation
  - id: tell_cancellation
    when: steps.launch.succeeded && !steps.follow.succeeded
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        AWX job ${{ steps.launch.outputs.job }}, with the limit '${{ steps.launch.outputs.limit }}' for ${{ parameters.nodes }},
        ${{ steps.cancel_job.succeeded ? 'is being cancelled or had ended. Its hosts may be partly changed.' : 'could not be cancelled and may still be running: ' + run.reason }}
