{{/* The limit of 52 characters leaves room for the suffixes that a StatefulSet adds to its labels. */}}
{{- define "selfheal.fullname" -}}
{{- $name := ternary .Release.Name (printf "%s-selfheal" .Release.Name) (contains "selfheal" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "selfheal.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* The next two templates take a list of the root context and a component's name. */}}
{{- define "selfheal.selector" -}}
app.kubernetes.io/name: selfheal
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "selfheal.labels" -}}
{{ include "selfheal.selector" . }}
app.kubernetes.io/version: {{ (first .).Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{/* The metadata of an object of the daemon that has the release's full name. */}}
{{- define "selfheal.metadata" -}}
name: {{ include "selfheal.fullname" . }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "selfheal.labels" (list . "healer") | nindent 2 }}
{{- end }}

{{- define "selfheal.scheme" -}}
{{ if dig "http" "tls" "" (.Values.config | default dict) }}https{{ else }}http{{ end }}
{{- end }}
