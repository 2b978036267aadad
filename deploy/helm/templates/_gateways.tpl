{{- define "conclave.gatewayFlags" -}}
name: $(POD_NAME)
{{- /* The address of this Service never changes. The gateway learns the other members from any one. */}}
endpoints: {{ include "conclave.urls" (list . (printf "%s:2380" (include "conclave.host" (list . "-members")))) }}
listen-client-urls: {{ include "conclave.urls" (list . "0.0.0.0:2379") }}
listen-metrics-urls: http://0.0.0.0:2381
{{- if .Values.monitoring.serviceMonitor.enabled }}
metrics: extensive
{{- end }}
{{- include "conclave.tlsFlags" . }}
{{- end -}}

{{/* Liveness excludes the read from the cluster, because restarting a gateway would not repair it. */}}
{{- define "conclave.gatewayProbes" -}}
startup: { tcpSocket: { port: metrics }, periodSeconds: 1, failureThreshold: 120 }
liveness: { httpGet: { path: "/livez?exclude=serializable_read", port: metrics }, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 3 }
readiness: { httpGet: { path: /readyz, port: metrics }, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 3 }
{{- end -}}
