{{- $account := include "selfheal.fullname" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "selfheal.metadata" . | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- with .Values.image.pullSecrets }}
# Kubernetes adds them to the pods of the operator's daemons.
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- /* Releases in two namespaces may have the same name, and heal the same namespace. */}}
{{- $role := printf "%s-%s" $account .Release.Namespace }}
{{- range .Values.rbac.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $role }}
  namespace: {{ quote . }}
  labels:
    {{- include "selfheal.labels" (list $ "healer") | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [pods], verbs: [get, list] }
  - { apiGroups: [""], resources: [pods/eviction], verbs: [create] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [get] }
  - { apiGroups: [core.strimzi.io], resources: [strimzipodsets], verbs: [get] }
  {{- if $.Values.rbac.allowScaling }}
  - { apiGroups: [apps], resources: [statefulsets/scale], verbs: [get, patch] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $role }}
  namespace: {{ quote . }}
  labels:
    {{- include "selfheal.labels" (list $ "healer") | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $role }} }
subjects:
  - { kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote $.Release.Namespace }} }
{{- end }}
