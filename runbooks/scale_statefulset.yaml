# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: scale_statefulset
title: Scale a StatefulSet of brokers, without removing a broker that holds replicas
severity: warning
owner: kafka-platform
description: |
  Changes the number of pods of a StatefulSet of brokers.

  Kubernetes removes the pods with the highest numbers, whatever they hold. The runbook therefore scales down only if each
  of those pods is a broker of this cluster that has no replicas and is not a controller. It does not move replicas.

parameters:
  namespace: { type: string, description: The namespace of the StatefulSet }
  statefulset: { type: string, description: Its name }
  replicas: { type: int, description: The number of pods that it is to have }
  ready_within: { type: duration, default: 15m, description: How long the pods may take to become ready or to end }

targets:
  brokers: { role: kafka_broker }

define:
  name: parameters.namespace + '/' + parameters.statefulset
  current: int(steps.read.result.json.spec.replicas)
  first: int(steps.read.result.json.spec.?ordinals.start.orValue(0))
  pods: lists.range(current).filter(i, i >= parameters.replicas).map(i, name + '-' + string(first + i))

autonomy: observe                          # a planned change, never triggered automatically
deadline: 2h
locks: [cluster]

properties:
  - before: { first: read, then: scale }
  - every_path: { notifies: oncall, unless: not_needed }

report_to: [oncall]
if_failed: escalate
if_unknown: &unreadable
  severity: warning
  escalate: >-
    ${{ parameters.statefulset }} was not scaled, because it could not be read. Check its name, and that the account may
    'get' statefulsets ('rbac.allowScaling' in the Helm chart). ${{ run.reason }}
steps:
  - title: The parameters are valid
    ensure: >-
      parameters.replicas >= 1
      && [parameters.namespace, parameters.statefulset].all(n, n.matches('^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$'))
    else:
      severity: warning
      escalate: "Nothing was scaled: 'replicas' must be at least 1, and 'namespace' and 'statefulset' must be Kubernetes names."
  - id: read
    title: Read the StatefulSet
    request:
      url: &url https://kubernetes.default.svc/apis/apps/v1/namespaces/${{ parameters.namespace }}/statefulsets/${{ parameters.statefulset }}
    timeout: 10s
    if_failed: *unreadable
  - title: The StatefulSet runs this cluster's brokers
    ensure: brokers.exists(b, b.labels.?kubernetes_pod.orValue('') == name + '-' + string(first))
    else:
      severity: warning
      escalate: "${{ parameters.statefulset }} was not scaled: its first pod is not a broker of ${{ cluster.name }}."
  - title: Does it have that number of pods?
    if: parameters.replicas == current
    then:
      - finish: { outcome: not_needed, message: the StatefulSet has that number of pods }

  - title: Is this a scale-down?
    if: parameters.replicas < current
    then:
      - title: Select the brokers that would be removed
        set: { leaving: "brokers.filter(b, b.labels.?kubernetes_pod.orValue('') in pods && b.roles == ['kafka_broker'])" }
      - title: Each pod that would be removed is only a broker
        ensure: pods.all(p, leaving.exists(b, b.labels.?kubernetes_pod.orValue('') == p))
        else:
          severity: warning
          escalate: >-
            ${{ parameters.statefulset }} was not scaled down: each of the pods ${{ pods }} must be a broker of ${{ cluster.name }}
            without another role, so that its replicas can be counted.
      - id: count_replicas
        title: Count the replicas of the brokers that would be removed
        probe: { targets: leaving, kafka: { ask: [metadata, replication] } }
        timeout: 10s
      - title: Those brokers hold no replicas
        ensure: steps.count_replicas.results.all(r, r.hosted_replicas == 0 && r.reassigning == 0)
        else: &not_empty
          severity: warning
          escalate: >-
            ${{ parameters.statefulset }} was not scaled down: ${{ leaving }} may hold replicas, or partitions are being moved.
            Replicas: ${{ steps.count_replicas.results.map(r, r.hosted_replicas) }}. Move them to other brokers first.
        if_unknown: *not_empty

  - id: scale
    title: Scale the StatefulSet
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
  - id: pods_are_ready
    title: Wait until the pods are ready
    wait:
      http: { url: *url }
      until: >-
        result.status == 200 && result.json.status.replicas == parameters.replicas
        && result.json.status.?readyReplicas.orValue(0) == parameters.replicas
      every: 2s
    timeout: parameters.ready_within
  - finish:
      outcome: succeeded
      message: ${{ name }} was scaled from ${{ current }} to ${{ parameters.replicas }} pods.
