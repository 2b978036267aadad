{{- $values := .Values.gateways -}}
{{- if $values.replicas -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "conclave.metadata" (list . "-gateway" "gateway") | nindent 2 }}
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
