{{- if .Values.healer.enabled }}
apiVersion: v1
kind: Service
metadata:
  {{- include "selfheal.metadata" . | nindent 2 }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "selfheal.selector" (list . "healer") | nindent 4 }}
  ports:
    - { name: {{ include "selfheal.scheme" . }}, port: {{ .Values.service.port }}, targetPort: 9480 }
{{- end }}
