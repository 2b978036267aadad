{{/*
The rules and the dashboard in files/ are links to deploy/observe. They select series by job. Here they also
select this release, so that they do not match another release or the etcd of Kubernetes itself.
*/}}
{{- $name := include "conclave.name" . -}}
{{- $monitoring := .Values.monitoring -}}
{{- $scope := printf `{namespace="%s",service=~"%s-(headless|gateway)",job=` .Release.Namespace $name -}}

{{- if $monitoring.serviceMonitor.enabled }}
{{- range $component, $job := dict "member" "conclave-etcd" "gateway" "conclave-gateway" }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- $metadata := include "conclave.metadata" (list $ (printf "-%s" $component) $component) | fromYaml }}
  {{- merge $metadata (pick $monitoring.serviceMonitor "labels") | toYaml | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "conclave.selector" (list $ $component) | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ $monitoring.serviceMonitor.interval }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $job }} }
{{- end }}
{{- end }}

{{- if $monitoring.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- $metadata := include "conclave.metadata" (list . "" "monitoring") | fromYaml }}
  {{- merge $metadata (pick $monitoring.prometheusRule "labels") | toYaml | nindent 2 }}
spec:
  {{- .Files.Get "files/alerts.yml" | replace "{job=" $scope | fromYaml | toYaml | nindent 2 }}
{{- end }}

{{- if $monitoring.dashboard.enabled }}
{{- $dashboard := .Files.Get "files/dashboard.json" | replace "{job=" (replace `"` `\"` $scope) | mustFromJson }}
{{- $release := printf "%s/%s" .Release.Namespace $name }}
{{- $_ := set $dashboard "uid" (printf "conclave-%s" (sha256sum $release | trunc 12)) }}
{{- $_ := set $dashboard "title" (printf "%s (%s)" $dashboard.title $release) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- $metadata := include "conclave.metadata" (list . "-dashboard" "monitoring") | fromYaml }}
  {{- merge $metadata (pick $monitoring.dashboard "labels") | toYaml | nindent 2 }}
data:
  {{ .Release.Namespace }}-{{ $name }}.json: {{ toRawJson $dashboard | quote }}
{{- end }}
