# yaml-language-server: $schema=../schemas/test.schema.json
tests: scale_statefulset.yaml

given:
  # The only partition has its replicas on the first three brokers.
  cluster:
    partitions: 1
    brokers:
      kafka1: { labels: { kubernetes_pod: kafka/kafka-0 } }
      kafka2: { labels: { kubernetes_pod: kafka/kafka-1 } }
      kafka3: { labels: { kubernetes_pod: kafka/kafka-2 } }
      kafka4: { labels: { kubernetes_pod: kafka/kafka-3 } }
  parameters: { namespace: kafka, statefulset: kafka, replicas: 3 }
  answers:
    - http: /apis/apps/v1/namespaces/kafka/statefulsets/kafka
      body: '{"metadata": {"resourceVersion": "7"}, "spec": {"replicas": 4}, "status": {"replicas": 3, "readyReplicas": 3}}'
    - { http: /apis/apps/v1/namespaces/kafka/statefulsets/kafka/scale, status: 200 }
  start: { at: 10s }

cases:
  - case: a broker without replicas is removed
    expect: { outcome: succeeded, path: [..., count_replicas, ..., scale, ...] }

  - case: brokers are added without a check
    parameters: { replicas: 5 }
    answers:
      - http: /apis/apps/v1/namespaces/kafka/statefulsets/kafka
        from: 30s
        body: '{"status": {"replicas": 5, "readyReplicas": 5}}'
    expect: { outcome: succeeded, avoids: [count_replicas], notices: [{ severity: info, says: from 4 to 5 pods }] }

  - case: the number is right already
    parameters: { replicas: 4 }
    expect: { outcome: not_needed, avoids: [scale] }

  - case: nothing is scaled without proof that it is safe
    table:
      - row: a broker holds a replica
        parameters: { replicas: 2 }
        expect: { reason: may hold replicas }
      - row: the broker is down, so its replicas are unknown
        timeline: [{ at: 1s, kill: kafka4 }]
        expect: { reason: may hold replicas }
      - row: the pods are numbered from 1, and the last one is not in the inventory
        answers:
          - http: /apis/apps/v1/namespaces/kafka/statefulsets/kafka
            from: 1s
            body: '{"spec": {"replicas": 4, "ordinals": {"start": 1}}}'
        expect: { reason: without another role }
      - row: the StatefulSet runs something else
        parameters: { statefulset: zk, replicas: 5 }
        answers: [{ http: /apis/apps/v1/namespaces/kafka/statefulsets/zk, body: '{"spec": {"replicas": 3}}' }]
        expect: { reason: its first pod is not a broker }
      - row: the name would change the request's path
        parameters: { statefulset: ../pods/kafka-0 }
      - row: no broker would remain
        parameters: { replicas: 0 }
      - row: the account may not read the StatefulSet
        answers: [{ http: /apis/apps/v1/namespaces/kafka/statefulsets/kafka, from: 1s, status: 403 }]
      - row: the API server does not answer
        answers: [{ http: /apis/apps/v1/namespaces/kafka/statefulsets/kafka, from: 1s, silent: true }]
      - row: the response is not JSON
        answers: [{ http: /apis/apps/v1/namespaces/kafka/statefulsets/kafka, from: 1s, body: hello }]
    expect: { outcome: escalated, avoids: [scale] }

  - case: a change that does not complete is reported
    table:
      - row: the StatefulSet has changed since it was read
        answers: [{ http: /apis/apps/v1/namespaces/kafka/statefulsets/kafka/scale, from: 1s, status: 409 }]
      - row: the API server does not answer
        answers: [{ http: /apis/apps/v1/namespaces/kafka/statefulsets/kafka/scale, from: 1s, silent: true }]
      - row: the new pods do not become ready
        parameters: { replicas: 5 }
    expect: { outcome: escalated, notices: [{ severity: critical, says: Stopped at }] }

  - case: a run that exceeds its deadline is reported
    parameters: { replicas: 5, ready_within: 3h }
    expect: { outcome: failed, notices: [{ severity: critical, says: Failed at 'Wait until the pods }] }
