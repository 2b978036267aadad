{{/* Names, labels and URLs. A template that takes a list expects the root context first. */}}

{{/* At most 42 characters, so that the longest suffix and a StatefulSet's revision hash fit in a label. */}}
{{- define "conclave.name" -}}
{{- $default := ternary .Release.Name (printf "%s-conclave" .Release.Name) (contains "conclave" .Release.Name) -}}
{{- $name := .Values.fullnameOverride | default $default -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,40}[a-z0-9])?$" $name) -}}
{{- fail (printf "%q is not a valid name prefix; set fullnameOverride to at most 42 lowercase letters, digits and hyphens, starting with a letter" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "conclave.releaseSelector" -}}
app.kubernetes.io/name: conclave
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* (list $ component) */}}
{{- define "conclave.selector" -}}
{{ include "conclave.releaseSelector" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- end -}}

{{/* The name, namespace and labels of an object, with the labels last. (list $ suffix component) */}}
{{- define "conclave.metadata" -}}
{{- $ := first . -}}
name: {{ include "conclave.name" $ }}{{ index . 1 }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "conclave.selector" (list $ (last .)) | nindent 2 }}
  app.kubernetes.io/version: {{ $.Chart.AppVersion | replace "+" "_" | quote }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
  helm.sh/chart: {{ printf "%s-%s" $.Chart.Name $.Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* The URLs of an address, with both schemes while TLS is being turned on. (list $ HOST:PORT) */}}
{{- define "conclave.urls" -}}
{{- $tls := (first .).Values.tls -}}
{{ if and $tls.enabled $tls.allowPlaintext }}http://{{ last . }},{{ end }}{{ include "conclave.scheme" (first .) }}://{{ last . }}
{{- end -}}

{{- define "conclave.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end -}}

{{/* The full DNS name of a Service. (list $ suffix) */}}
{{- define "conclave.host" -}}
{{- $ := first . -}}
{{ include "conclave.name" $ }}{{ last . }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
{{- end -}}

{{/* (list $ podName port) */}}
{{- define "conclave.memberUrl" -}}
{{- $ := first . -}}
{{ include "conclave.scheme" $ }}://{{ index . 1 }}.{{ include "conclave.host" (list $ "-headless") }}:{{ last . }}
{{- end -}}

{{- define "conclave.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "conclave.name" .)) }}
{{- end -}}

{{/*
The declared users that get a certificate, as JSON by the suffix of their Secret. A name that is not valid in
Kubernetes is replaced with its checksum. A common name has at most 64 bytes.
*/}}
{{- define "conclave.certificateUsers" -}}
{{- $users := dict -}}
{{- $tls := .Values.tls -}}
{{- if and $tls.enabled $tls.clientCertAuth (not $tls.existingSecret) -}}
{{- range $user, $_ := ((.Values.access).declaration).users -}}
{{- if and (ne $user "root") (le (len $user) 64) -}}
{{- $isValid := regexMatch "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" $user -}}
{{- $_ := set $users (ternary (printf "-user-%s" $user) (printf "-user.%s" (sha256sum $user | trunc 16)) $isValid) $user -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $users -}}
{{- end -}}

{{- define "conclave.rootSecret" -}}
{{ .Values.auth.existingSecret | default (printf "%s-root" (include "conclave.name" .)) }}
{{- end -}}

{{- define "conclave.rootSecretEntry" -}}
{{ include "conclave.rootSecret" . }}/{{ .Values.auth.passwordKey }}
{{- end -}}

{{- define "conclave.discoverySecret" -}}
{{ .Values.discovery.existingSecret | default (printf "%s-discovery" (include "conclave.name" .)) }}
{{- end -}}

{{- define "conclave.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary (include "conclave.name" .) "default" .Values.serviceAccount.create) }}
{{- end -}}

{{/* The names of the server certificate, as JSON. They do not depend on the number of members. */}}
{{- define "conclave.serverNames" -}}
{{- $dns := list "localhost" (printf "*.%s" (include "conclave.host" (list . "-headless"))) -}}
{{- range list "" "-headless" "-members" "-gateway" "-discovery" -}}
{{- $service := printf "%s%s" (include "conclave.name" $) . -}}
{{- $qualified := printf "%s.%s" $service $.Release.Namespace -}}
{{- $dns = concat $dns (list $service $qualified (printf "%s.svc" $qualified) (include "conclave.host" (list $ .))) -}}
{{- end -}}
{{- dict "dns" (concat $dns .Values.tls.extraDnsNames) "ips" (prepend .Values.tls.extraIpAddresses "127.0.0.1") | toJson -}}
{{- end -}}
