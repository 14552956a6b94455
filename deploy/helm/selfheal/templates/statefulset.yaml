{{- if and .Values.healer.enabled .Values.ha.enabled }}
{{- $name := include "selfheal.fullname" . }}
# The instances forward requests and share probes, so each needs a stable name.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "selfheal.metadata" . | nindent 2 }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-peers
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "selfheal.selector" (list . "healer") | nindent 6 }}
  template:
    {{- include "selfheal.pod" . | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "selfheal.labels" (list . "peers") | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "selfheal.selector" (list . "healer") | nindent 4 }}
  ports:
    - { name: {{ include "selfheal.scheme" . }}, port: 9480 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "selfheal.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "selfheal.selector" (list . "healer") | nindent 6 }}
{{- end }}
