apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kafkahealers.kafkahealing.io
spec:
  group: kafkahealing.io
  scope: Namespaced
  names: { kind: KafkaHealer, plural: kafkahealers, singular: kafkahealer }
  versions:
    - name: v1
      served: true
      storage: true
      subresources: { status: {} }
      additionalPrinterColumns:
        - { name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status' }
        - { name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason' }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
      schema:
        openAPIV3Schema:
          description: A Selfheal daemon.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - { rule: size(self.metadata.name) <= 63, message: the name becomes a label and can have at most 63 characters }
          properties:
            spec:
              type: object
              required: [config]
              properties:
                config:
                  description: The contents of selfheal.yaml. The operator sets store.folder and http.listen.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                runbooks:
                  description: Runbooks, tests and included files, by file name. They are placed beside the configuration.
                  type: object
                  additionalProperties: { type: string }
                replicas:
                  description: 1, or 0 to stop the daemon.
                  type: integer
                  default: 1
                  minimum: 0
                  x-kubernetes-validations:
                    - { rule: self <= 1, message: "several daemons need stable names; use the Helm chart with ha.enabled" }
                image: { type: string, description: Defaults to the operator's --image. }
                claimName: { type: string, description: An existing PersistentVolumeClaim for the store. }
                envSecret: { type: string, description: A Secret whose keys become environment variables. }
                filesSecret: { type: string, description: A Secret whose keys become files in /run/secrets/selfheal. }
                resources:
                  description: The container's requests and limits.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
            status:
              type: object
              properties:
                observedGeneration: { type: integer }
                readyReplicas: { type: integer }
                conditions:
                  type: array
                  items:
                    type: object
                    properties:
                      type: { type: string }
                      status: { type: string }
                      reason: { type: string }
                      message: { type: string }
                      lastTransitionTime: { type: string, format: date-time }
