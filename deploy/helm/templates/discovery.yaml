{{- define "conclave.discoveryFlags" -}}
{{- $scheme := include "conclave.scheme" . -}}
data-dir: /data/registry
listen-client-urls: {{ include "conclave.urls" (list . "0.0.0.0:8087") }}
listen-metrics-urls: http://0.0.0.0:2381
initial-tokens: $(DISCOVERY_TOKEN)=$(CLUSTER_SIZE)
token-ttl: 0
{{- if .Values.tls.enabled }}
cert-file: /etc/conclave/tls/tls.crt
key-file: /etc/conclave/tls/tls.key
{{- end }}
{{- end -}}

{{- include "conclave.defaults" . -}}
{{- $values := .Values.discovery -}}
{{- if $values.enabled -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "conclave.metadata" (list . "-discovery" "discovery") | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ include "conclave.name" . }}-discovery
  selector:
    matchLabels:
      {{- include "conclave.selector" (list . "discovery") | nindent 6 }}
  template:
    {{- include "conclave.pod" (list . "discovery" $values) | nindent 4 }}
      containers:
        - name: discovery
          {{- include "conclave.container" (list . $values) | nindent 10 }}
          command: [conclave-discovery]
          {{- include "conclave.args" (list (include "conclave.discoveryFlags" . | fromYaml) $values.flags) | nindent 10 }}
          env:
            {{- include "conclave.discoveryTokenEnv" . | nindent 12 }}
            - name: CLUSTER_SIZE
              valueFrom:
                configMapKeyRef: { name: {{ include "conclave.name" . }}-membership, key: size }
          ports:
            - { name: discovery, containerPort: 8087 }
            - { name: metrics, containerPort: 2381 }
          startupProbe: { tcpSocket: { port: metrics }, periodSeconds: 1, failureThreshold: 120 }
          livenessProbe: { httpGet: { path: /health, port: metrics }, timeoutSeconds: 10 }
          readinessProbe: { httpGet: { path: /health, port: metrics }, periodSeconds: 2, timeoutSeconds: 5 }
          volumeMounts:
            - { name: data, mountPath: /data }
      {{- if .Values.tls.enabled }}
            - { name: tls, mountPath: /etc/conclave/tls, readOnly: true }
      volumes:
        - { name: tls, secret: { secretName: {{ include "conclave.tlsSecret" . | quote }} } }
      {{- end }}
  {{- include "conclave.volumeClaim" $values.persistence | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "conclave.metadata" (list . "-discovery" "discovery") | nindent 2 }}
spec:
  selector:
    {{- include "conclave.selector" (list . "discovery") | nindent 4 }}
  ports:
    - { name: discovery, port: 8087, targetPort: discovery }
{{- end }}
