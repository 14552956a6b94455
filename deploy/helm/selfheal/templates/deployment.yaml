{{- if and .Values.healer.enabled (not .Values.ha.enabled) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "selfheal.metadata" . | nindent 2 }}
spec:
  replicas: {{ .Values.replicaCount }}
  # The old daemon must release the SQLite store before the new one starts.
  strategy: { type: Recreate }
  selector:
    matchLabels:
      {{- include "selfheal.selector" (list . "healer") | nindent 6 }}
  template:
    {{- include "selfheal.pod" . | nindent 4 }}
{{- if not .Values.persistence.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "selfheal.metadata" . | nindent 2 }}
  annotations:
    # The journal is the only record of what was run.
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.persistence.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: { storage: {{ quote .Values.persistence.size }} }
{{- end }}
{{- end }}
