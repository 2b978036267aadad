{{- include "conclave.defaults" . -}}
{{- $tls := .Values.tls -}}
{{- if and $tls.enabled $tls.certManager.issuerRef -}}
{{- $name := include "conclave.name" . -}}
{{- $names := include "conclave.serverNames" . | fromJson -}}
{{- $server := dict "commonName" (printf "%s-server" $name) "dnsNames" $names.dns "ipAddresses" $names.ips -}}
{{- $_ := set $server "usages" (list "digital signature" "server auth" "client auth") -}}
{{- $client := dict "commonName" "root" "usages" (list "digital signature" "client auth") -}}
{{- $subjects := dict "-tls" $server "-client-tls" $client }}
{{- range $suffix, $user := include "conclave.certificateUsers" . | fromJson }}
{{- $_ := set $subjects $suffix (set (deepCopy $client) "commonName" $user) }}
{{- end }}
{{- range $suffix, $subject := $subjects }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "conclave.metadata" (list $ $suffix "tls") | nindent 2 }}
spec:
  secretName: {{ $name }}{{ $suffix }}
  issuerRef: {{ toJson $tls.certManager.issuerRef }}
  duration: {{ mul 24 $tls.days }}h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  {{- toYaml $subject | nindent 2 }}
{{- end }}
{{- end }}
