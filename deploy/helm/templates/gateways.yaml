{{- $values := .Values.gateways -}}
{{- if $values.replicas -}}
{{- /*
The gateways of a new release advertise themselves, and an annotation preserves that. A tool that only renders
the chart reports every run as an installation. It is recognized by a lookup that does not even return a list.
*/ -}}
{{- $existing := lookup "apps/v1" "Deployment" .Release.Namespace (printf "%s-gateway" (include "conclave.name" .)) -}}
{{- $advertises := dig "metadata" "annotations" "conclave/advertises" "" $existing -}}
{{- if .Release.IsInstall -}}
{{- $advertises = not (empty (lookup "v1" "Service" .Release.Namespace "")) -}}
{{- end -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "conclave.metadata" (list . "-gateway" "gateway") | nindent 2 }}
  {{- if $advertises }}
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
    {{- include "conclave.pod" (list . "gateway" $values) | nindent 4 }}
      containers:
        - name: gateway
          {{- include "conclave.container" (list . $values) | nindent 10 }}
          command: [conclave-gateway]
          {{- include "conclave.args" (list (include "conclave.gatewayFlags" . | fromYaml) $values.flags) | nindent 10 }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            {{- if $advertises }}
            - { name: CONCLAVE_GATEWAY_ADVERTISE_CLIENT_URLS, value: auto }
            {{- end }}
            {{- range $values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: metrics, containerPort: 2381 }
          {{- include "conclave.probes" (list (include "conclave.gatewayProbes" .) $values.probes) | indent 10 }}
          {{- include "conclave.shutdownDelay" . | nindent 10 }}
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
{{- end }}
