{{/*
The gateways of a new release advertise themselves, and an annotation preserves that. A tool that only renders
the chart reports every run as an installation.
*/}}
{{- define "conclave.advertises" -}}
{{- if .Release.IsInstall -}}
{{- include "conclave.seesCluster" . -}}
{{- else -}}
{{- lookup "apps/v1" "Deployment" .Release.Namespace (printf "%s-gateway" (include "conclave.name" .)) | dig "metadata" "annotations" "conclave/advertises" "" -}}
{{- end -}}
{{- end -}}

{{- define "conclave.gatewayPod" -}}
{{- $values := .Values.gateways -}}
{{ include "conclave.pod" (list . "gateway" $values) }}
  containers:
    - name: gateway
      {{- include "conclave.container" (list . $values) | nindent 6 }}
      command: [conclave-gateway]
      {{- include "conclave.args" (list (include "conclave.gatewayFlags" . | fromYaml) $values.flags) | nindent 6 }}
      env:
        - name: POD_NAME
          valueFrom:
            fieldRef: { fieldPath: metadata.name }
        {{- if include "conclave.advertises" . }}
        - { name: CONCLAVE_GATEWAY_ADVERTISE_CLIENT_URLS, value: auto }
        {{- end }}
        {{- range $values.extraEnv }}
        - {{ toJson . }}
        {{- end }}
      ports:
        - { name: client, containerPort: 2379 }
        - { name: metrics, containerPort: 2381 }
      {{- include "conclave.probes" (list (include "conclave.gatewayProbes" .) $values.probes) | indent 6 }}
      {{- include "conclave.shutdownDelay" . | nindent 6 }}
      volumeMounts:
        - { name: tmp, mountPath: /tmp }
        {{- if .Values.tls.enabled }}
        - { name: tls, mountPath: /etc/conclave/tls, readOnly: true }
        {{- end }}
        {{- range $values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    - { name: tmp, emptyDir: {} }
    {{- if .Values.tls.enabled }}
    - { name: tls, secret: { secretName: {{ include "conclave.tlsSecret" . | quote }} } }
    {{- end }}
    {{- range $values.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end -}}

{{- include "conclave.defaults" . -}}
{{- $values := .Values.gateways -}}
{{- if $values.replicas -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "conclave.metadata" (list . "-gateway" "gateway") | nindent 2 }}
  {{- if include "conclave.advertises" . }}
  annotations: { conclave/advertises: 'true' }
  {{- end }}
spec:
  replicas: {{ $values.replicas }}
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels:
      {{- include "conclave.selector" (list . "gateway") | nindent 6 }}
  template:
    {{- include "conclave.gatewayPod" . | nindent 4 }}
{{- end }}
