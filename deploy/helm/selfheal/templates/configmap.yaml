{{- if .Values.healer.enabled }}
{{- if hasKey .Values.runbooks "selfheal.yaml" }}
{{- fail "runbooks has a file named selfheal.yaml, which is the configuration; rename it" }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "selfheal.metadata" . | nindent 2 }}
data:
  selfheal.yaml: |
    {{- include "selfheal.config" . | nindent 4 }}
  {{- with .Values.runbooks }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
