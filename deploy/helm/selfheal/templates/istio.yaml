{{- if and .Values.healer.enabled .Values.istio.enabled }}
{{- if eq (include "selfheal.scheme" .) "https" }}
{{- fail "istio.enabled routes plain HTTP inside mutual TLS; remove config.http.tls" }}
{{- end }}
{{- if ne (empty .Values.istio.gateways) (empty .Values.istio.hosts) }}
{{- fail "istio.gateways and istio.hosts need each other; set both or neither" }}
{{- end }}
{{- $host := include "selfheal.fullname" . }}
apiVersion: networking.istio.io/v1beta1
kind: VirtualService
metadata:
  {{- include "selfheal.metadata" . | nindent 2 }}
spec:
  hosts: {{ prepend .Values.istio.hosts $host | toJson }}
  gateways: {{ prepend .Values.istio.gateways "mesh" | toJson }}
  http:
    - route:
        - destination:
            host: {{ $host }}
            port: { number: {{ .Values.service.port }} }
      # A repeated POST could start a second run.
      retries: { attempts: 0 }
---
apiVersion: networking.istio.io/v1beta1
kind: DestinationRule
metadata:
  {{- include "selfheal.metadata" . | nindent 2 }}
spec:
  host: {{ $host }}
  trafficPolicy:
    tls: { mode: ISTIO_MUTUAL }
    connectionPool:
      tcp: { maxConnections: {{ int .Values.istio.maxConnections }} }
{{- end }}
