{{/* A number, or 'platform'. Reused values of an earlier release have neither. */}}
{{- define "selfheal.userId" -}}
{{- $user := .Values.userId | default 65532 -}}
{{- if kindIs "string" $user }}{{ $user }}{{ else }}{{ int64 $user }}{{ end -}}
{{- end }}

{{/* The pod settings that the daemon and the operator share. */}}
{{- define "selfheal.podSettings" -}}
securityContext:
  runAsNonRoot: true
  {{- $user := include "selfheal.userId" . }}
  {{- if ne $user "platform" }}
  runAsUser: {{ $user }}
  runAsGroup: {{ $user }}
  fsGroup: {{ $user }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
# The pause container is then process 1, and reaps the processes that local commands leave behind.
shareProcessNamespace: true
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values "nodeSelector" "tolerations" "affinity" }}
{{- if $value }}
{{ $key }}: {{- toYaml $value | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "selfheal.containerSettings" -}}
image: {{ include "selfheal.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* The daemon's pod template. */}}
{{- define "selfheal.pod" -}}
{{- $name := include "selfheal.fullname" . -}}
{{- $scheme := include "selfheal.scheme" . | upper -}}
metadata:
  labels:
    {{- include "selfheal.labels" (list . "healer") | nindent 4 }}
  annotations:
    checksum/restart: {{ include "selfheal.restartDigest" . | quote }}
    {{- with .Values.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  serviceAccountName: {{ $name }}
  {{- include "selfheal.podSettings" . | nindent 2 }}
  {{- if .Values.ha.enabled }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels:
          {{- include "selfheal.selector" (list . "healer") | nindent 10 }}
  {{- else }}
  # Some volume drivers make every file group-writable at each mount, and the daemon refuses such a store.
  initContainers:
    - name: protect-store
      {{- include "selfheal.containerSettings" . | nindent 6 }}
      command: [sh, -c, '[ ! -d "$0" ] || chmod -R go= "$0"', /var/lib/selfheal/store]
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - { name: state, mountPath: /var/lib/selfheal }
  {{- end }}
  containers:
    - name: selfheal
      {{- include "selfheal.containerSettings" . | nindent 6 }}
      args: [serve]
      env:
        - { name: SELFHEAL_CONFIG, value: /etc/selfheal/selfheal.yaml }
        {{- if .Values.ha.enabled }}
        - name: SELFHEAL_INSTANCE
          valueFrom: { fieldRef: { fieldPath: metadata.name } }
        - name: SELFHEAL_POSTGRES_URL
          valueFrom: { secretKeyRef: { name: {{ quote .Values.ha.secret }}, key: postgres-url } }
        {{- end }}
      {{- with .Values.secrets.env }}
      envFrom:
        - secretRef: { name: {{ quote . }} }
      {{- end }}
      ports:
        - { name: {{ lower $scheme }}, containerPort: 9480 }
      startupProbe:
        httpGet: { path: /health, port: 9480, scheme: {{ $scheme }} }
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 150
      livenessProbe:
        httpGet: { path: /health, port: 9480, scheme: {{ $scheme }} }
        periodSeconds: 15
        timeoutSeconds: 5
        failureThreshold: 4
      readinessProbe:
        httpGet: { path: /ready, port: 9480, scheme: {{ $scheme }} }
        periodSeconds: 5
        timeoutSeconds: 5
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - { name: config, mountPath: /etc/selfheal, readOnly: true }
        - { name: state, mountPath: /var/lib/selfheal }
        - { name: tmp, mountPath: /tmp }
        {{- if .Values.secrets.files }}
        - { name: secrets, mountPath: /run/secrets/selfheal, readOnly: true }
        {{- end }}
        {{- if .Values.ha.enabled }}
        - { name: audit-keys, mountPath: /run/secrets/selfheal-audit, readOnly: true }
        {{- end }}
  volumes:
    - name: config
      configMap: { name: {{ $name }} }
    - name: tmp
      emptyDir: {}
    {{- with .Values.secrets.files }}
    # Mode 0440. The daemon refuses a key or a secret file that every user can read.
    - name: secrets
      secret: { secretName: {{ quote . }}, defaultMode: 288 }
    {{- end }}
    {{- if .Values.ha.enabled }}
    - name: audit-keys
      secret: { secretName: {{ quote .Values.ha.secret }}, defaultMode: 288 }
    - name: state
      emptyDir: {}
    {{- else }}
    - name: state
      persistentVolumeClaim: { claimName: {{ .Values.persistence.existingClaim | default $name | quote }} }
    {{- end }}
{{- end }}
