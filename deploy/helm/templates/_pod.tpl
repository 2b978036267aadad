{{/* The parts that all pods share. `values` is the component's section, such as .Values.members. */}}

{{/* A pod template up to the fields of its spec. It omits the chart version, which would restart the pods. (list $ component values) */}}
{{- define "conclave.pod" -}}
{{- $ := first . -}}
{{- $selector := include "conclave.selector" (list $ (index . 1)) | fromYaml -}}
{{- $values := last . -}}
metadata:
  labels:
    {{- merge (deepCopy $selector) $values.podLabels | toYaml | nindent 4 }}
  {{- with $values.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  automountServiceAccountToken: false
  {{- /* A Service named conclave would define CONCLAVE_* variables, which the programs read as flags. */}}
  enableServiceLinks: false
  {{- /* A member waits for up to a day until the others have a quorum without it: see conclave.memberPreStop. */}}
  terminationGracePeriodSeconds: {{ ternary 86400 (add 15 $.Values.shutdownDelaySeconds) (eq (index . 1) "member") }}
  securityContext:
    {{- toYaml $.Values.podSecurityContext | nindent 4 }}
  {{- with $.Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  {{- range $field := list "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
  {{- with get $values $field }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- with $values.topologySpread }}
  topologySpreadConstraints:
    {{- range . }}
    - {{ merge (deepCopy .) (dict "labelSelector" (dict "matchLabels" $selector)) | toJson }}
    {{- end }}
  {{- end }}
{{- end -}}

{{/* (list $ values) */}}
{{- define "conclave.container" -}}
{{- $ := first . -}}
{{- $image := $.Values.image -}}
{{- $version := ternary (printf ":%s" ($image.tag | default $.Chart.AppVersion)) (printf "@%s" $image.digest) (empty $image.digest) -}}
image: {{ printf "%s%s" $image.repository $version | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  {{- toYaml $.Values.containerSecurityContext | nindent 2 }}
resources:
  {{- toYaml ((last .).resources | default dict) | nindent 2 }}
{{- end -}}

{{/* Arguments from the chart's flags and the user's, which take precedence. (list flags userFlags) */}}
{{- define "conclave.args" -}}
{{- $flags := deepCopy (first .) -}}
{{- range $name, $value := last . }}{{ $_ := set $flags $name $value }}{{ end -}}
args:
  {{- range $name, $value := $flags }}
  {{- /* Helm reads numbers as floats, which it would print as 8.589934592e+09. */}}
  - {{ printf "--%s=%s" $name (ternary (toString $value) (toJson $value) (kindIs "string" $value)) | quote }}
  {{- end }}
{{- end -}}

{{/* (list probes userProbes) */}}
{{- define "conclave.probes" -}}
{{- $overrides := last . | default dict -}}
{{- range $name, $probe := first . | fromYaml }}
{{ $name }}Probe: {{ mergeOverwrite $probe (get $overrides $name | default dict) | toJson }}
{{- end }}
{{- end -}}

{{- define "conclave.shutdownDelay" -}}
{{- with .Values.shutdownDelaySeconds -}}
lifecycle:
  preStop:
    exec:
      command: [sleep, {{ int . | quote }}]
{{- end -}}
{{- end -}}

{{/* The TLS flags that members and gateways share. */}}
{{- define "conclave.tlsFlags" -}}
{{- if .Values.tls.enabled }}
cert-file: /etc/conclave/tls/tls.crt
key-file: /etc/conclave/tls/tls.key
peer-cert-file: /etc/conclave/tls/tls.crt
peer-key-file: /etc/conclave/tls/tls.key
peer-trusted-ca-file: /etc/conclave/tls/ca.crt
{{- if .Values.tls.clientCertAuth }}
client-cert-auth: true
trusted-ca-file: /etc/conclave/tls/ca.crt
{{- end }}
{{- end }}
{{- end -}}

{{/* The variables with which conclavectl connects as root. */}}
{{- define "conclave.clientEnv" -}}
{{- if .Values.tls.enabled }}
- { name: CONCLAVECTL_CACERT, value: /etc/conclave/tls/ca.crt }
- { name: CONCLAVECTL_CERT, value: /etc/conclave/tls/tls.crt }
- { name: CONCLAVECTL_KEY, value: /etc/conclave/tls/tls.key }
{{- end }}
{{- if .Values.auth.enabled }}
- { name: CONCLAVECTL_USER, value: root }
- name: CONCLAVECTL_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ include "conclave.rootSecret" . | quote }}
      key: {{ .Values.auth.passwordKey | quote }}
      {{- /* The scale-down Job can run before the Secret exists. */}}
      optional: true
{{- end }}
{{- end -}}

{{- define "conclave.discoveryTokenEnv" -}}
- name: DISCOVERY_TOKEN
  valueFrom:
    secretKeyRef: { name: {{ include "conclave.discoverySecret" . | quote }}, key: token }
{{- end -}}

{{/* Takes the `persistence` section. */}}
{{- define "conclave.volumeClaim" -}}
volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      {{- with .storageClass }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources:
        requests: { storage: {{ quote .size }} }
{{- end -}}
