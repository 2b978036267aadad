# For clients.
apiVersion: v1
kind: Service
metadata:
  {{- include "conclave.metadata" (list . "" "client") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "conclave.selector" (list . (ternary "member" "gateway" (empty .Values.gateways.replicas))) | nindent 4 }}
  ports:
    - { name: client, port: {{ .Values.service.port }}, targetPort: client }
---
# Gives each member a DNS name, which its peers need before it is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "conclave.metadata" (list . "-headless" "member") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "conclave.selector" (list . "member") | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
    - { name: metrics, port: 2381, targetPort: metrics }
---
# Reaches any ready member at a fixed address.
apiVersion: v1
kind: Service
metadata:
  {{- include "conclave.metadata" (list . "-members" "member") | nindent 2 }}
spec:
  selector:
    {{- include "conclave.selector" (list . "member") | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
---
# Reaches any member at a fixed address. Members use it after they have all restarted, when none is ready
# and DNS still returns their previous addresses.
apiVersion: v1
kind: Service
metadata:
  {{- include "conclave.metadata" (list . "-peers" "member") | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "conclave.selector" (list . "member") | nindent 4 }}
  ports:
    - { name: peer, port: 2380, targetPort: peer }
{{- if .Values.gateways.replicas }}
---
# Lists the gateways, for Prometheus and for client-side load balancing.
apiVersion: v1
kind: Service
metadata:
  {{- include "conclave.metadata" (list . "-gateway" "gateway") | nindent 2 }}
spec:
  clusterIP: None
  selector:
    {{- include "conclave.selector" (list . "gateway") | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: metrics, port: 2381, targetPort: metrics }
{{- end }}
