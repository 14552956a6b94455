# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Changes the number of pods of a StatefulSet of brokers.
#
# Kubernetes removes the pods with the highest numbers, whatever they hold. The runbook therefore scales down only if each
# of those pods is a broker of this cluster that has no replicas and is not a controller. It does not move replicas.
runbook: scale_statefulset
title: Scale a StatefulSet of brokers, without removing a broker that holds replicas
severity: warning
owner: kafka-platform

parameters:
  namespace: { type: string, description: The namespace of the StatefulSet }
  statefulset: { type: string, description: Its name }
  replicas: { type: int, description: The number of pods that it is to have }
  ready_within: { type: duration, default: 15m, description: How long the pods may take to become ready or to end }

targets:
  brokers: { role: kafka_broker }

autonomy: observe                          # a planned change, never triggered automatically
deadline: 2h
locks: [cluster]

properties:
  - before: { first: read, then: scale }
  - every_path: { notifies: oncall, unless: not_needed }

steps:
  - id: are_the_parameters_valid
    choose:
      - when: >-
          parameters.replicas >= 1
          && [parameters.namespace, parameters.statefulset].all(n, n.matches('^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$'))
        next: read
      - otherwise: invalid
      - if_unknown: invalid

  - id: read
    request:
      url: https://kubernetes.default.svc/apis/apps/v1/namespaces/${{ parameters.namespace }}/statefulsets/${{ parameters.statefulset }}
    timeout: 10s
    if_failed: unreadable
  - id: count
    set:
      current: int(steps.read.result.json.spec.replicas)
      first: int(steps.read.result.json.spec.?ordinals.start.orValue(0))
  - id: which_direction
    choose:
      - when: >-
          !brokers.exists(b, b.labels.?kubernetes_pod.orValue('') == parameters.namespace + '/' + parameters.statefulset + '-' + string(first))
        next: not_this_cluster
      - when: parameters.replicas == current
        next: not_needed
      - when: parameters.replicas > current
        next: scale
      - otherwise: which_pods
      - if_unknown: unreadable

  # ── Scaling down ──
  - id: which_pods
    set:
      pods: >-
        lists.range(current).filter(i, i >= parameters.replicas)
        .map(i, parameters.namespace + '/' + parameters.statefulset + '-' + string(first + i))
  - id: which_brokers
    set:
      leaving: brokers.filter(b, b.labels.?kubernetes_pod.orValue('') in pods && b.roles == ['kafka_broker'])
  - id: are_all_known
    choose:
      - when: pods.all(p, leaving.exists(b, b.labels.kubernetes_pod == p))
        next: count_replicas
      - otherwise: not_brokers
      - if_unknown: not_brokers
  - id: count_replicas
    title: Count the replicas of the brokers that would be removed
    probe: { targets: leaving, kafka: { ask: [metadata, replication] } }
    timeout: 10s
  - id: are_they_empty
    choose:
      - when: steps.count_replicas.results.all(r, r.hosted_replicas == 0 && r.reassigning == 0)
        next: scale
      - otherwise: not_empty
      - if_unknown: not_empty

  - id: scale
    request:
      method: PATCH
      url: https://kubernetes.default.svc/apis/apps/v1/namespaces/${{ parameters.namespace }}/statefulsets/${{ parameters.statefulset }}/scale
      headers: { Content-Type: application/merge-patch+json }
      body: >-
        ${{ toJSON({'metadata': dyn({'resourceVersion': steps.read.result.json.metadata.resourceVersion}),
        'spec': dyn({'replicas': parameters.replicas})}) }}
      effect: changes
      # Kubernetes refuses the request if the StatefulSet has changed since it was read.
      repeat: safe
    timeout: 30s
    if_failed: hand_over
  - id: pods_are_ready
    wait:
      http:
        url: https://kubernetes.default.svc/apis/apps/v1/namespaces/${{ parameters.namespace }}/statefulsets/${{ parameters.statefulset }}
      until: >-
        result.status == 200 && result.json.status.replicas == parameters.replicas
        && result.json.status.?readyReplicas.orValue(0) == parameters.replicas
      every: 2s
    timeout: parameters.ready_within
    if_failed: hand_over
  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: "${{ parameters.namespace }}/${{ parameters.statefulset }} was scaled from ${{ current }} to ${{ parameters.replicas }} pods."
  - id: done
    finish: { outcome: succeeded }

  # ── Ways out ──
  - id: invalid
    notify:
      channels: [oncall]
      severity: warning
      message: "Nothing was scaled: 'replicas' must be at least 1, and 'namespace' and 'statefulset' must be Kubernetes names."
  - id: stop_for_parameters
    finish: { outcome: escalated, message: a parameter is invalid }

  - id: unreadable
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        ${{ parameters.statefulset }} was not scaled, because it could not be read. Check its name, and that the account may
        'get' statefulsets ('rbac.allowScaling' in the Helm chart). ${{ run.reason }}
  - id: stop_for_response
    finish: { outcome: escalated, message: the StatefulSet could not be read }

  - id: not_this_cluster
    notify:
      channels: [oncall]
      severity: warning
      message: "${{ parameters.statefulset }} was not scaled: its first pod is not a broker of ${{ cluster.name }}."
  - id: stop_for_other_statefulset
    finish: { outcome: escalated, message: the StatefulSet does not run this cluster's brokers }

  - id: not_brokers
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        ${{ parameters.statefulset }} was not scaled down: each of the pods ${{ pods }} must be a broker of ${{ cluster.name }}
        without another role, so that its replicas can be counted.
  - id: stop_for_other_pods
    finish: { outcome: escalated, message: a pod that would be removed is not only a broker }

  - id: not_empty
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        ${{ parameters.statefulset }} was not scaled down: ${{ leaving }} may hold replicas, or partitions are being moved.
        Replicas: ${{ steps.count_replicas.results.map(r, r.hosted_replicas) }}. Move them to other brokers first.
  - id: stop_for_replicas
    finish: { outcome: escalated, message: a broker that would be removed may hold replicas }

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }} of ${{ parameters.statefulset }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: the StatefulSet has that number of pods }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
