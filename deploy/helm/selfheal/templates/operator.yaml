{{- define "selfheal.operatorMetadata" -}}
name: {{ include "selfheal.fullname" . }}-operator
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "selfheal.labels" (list . "operator") | nindent 2 }}
{{- end }}
{{- if .Values.operator.enabled }}
{{- $healer := include "selfheal.fullname" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "selfheal.operatorMetadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "selfheal.operatorMetadata" . | nindent 2 }}
rules:
  - { apiGroups: [kafkahealing.io], resources: [kafkahealers], verbs: [get, list, watch] }
  - { apiGroups: [kafkahealing.io], resources: [kafkahealers/status], verbs: [patch] }
  - { apiGroups: [""], resources: [configmaps, services], verbs: [get, create, patch] }
  - { apiGroups: [apps], resources: [deployments], verbs: [get, list, watch, create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "selfheal.operatorMetadata" . | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $healer }}-operator }
subjects:
  - { kind: ServiceAccount, name: {{ $healer }}-operator, namespace: {{ quote .Release.Namespace }} }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "selfheal.operatorMetadata" . | nindent 2 }}
spec:
  # The operator has no leader election.
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels:
      {{- include "selfheal.selector" (list . "operator") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "selfheal.labels" (list . "operator") | nindent 8 }}
    spec:
      serviceAccountName: {{ $healer }}-operator
      {{- include "selfheal.podSettings" . | nindent 6 }}
      containers:
        - name: operator
          {{- include "selfheal.containerSettings" . | nindent 10 }}
          args:
            - operator
            - --namespace
            - {{ quote .Release.Namespace }}
            - --image
            - {{ include "selfheal.image" . | quote }}
            - --service-account
            - {{ $healer }}
            - --user-id
            - {{ include "selfheal.userId" . | quote }}
          resources: {{- toYaml .Values.operator.resources | nindent 12 }}
{{- end }}
