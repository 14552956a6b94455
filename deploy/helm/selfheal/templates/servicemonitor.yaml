{{- if and .Values.healer.enabled .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "selfheal.metadata" . | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The shipped alert rules and dashboards select job="selfheal".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "selfheal.selector" (list . "healer") | nindent 6 }}
  endpoints:
    - port: {{ include "selfheal.scheme" . }}
      scheme: {{ include "selfheal.scheme" . }}
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      {{- with .Values.serviceMonitor.authorization }}
      authorization: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.serviceMonitor.tlsConfig }}
      tlsConfig: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
