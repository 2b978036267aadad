{{/*
Runs `conclavectl apply` after every installation, upgrade and rollback.
The stored values that --reuse-values applies may lack the key `access`.

The Job of an earlier revision may still be waiting for the members. Each attempt therefore reads the declaration
from the ConfigMap once they respond, so that it cannot undo a later revision.

`helm template` always renders an installation, and `kubectl apply` can neither change a Job nor run it again.
That Job gets a random name, because with a checksum, a return to earlier values would not run it.
*/}}
{{- include "conclave.defaults" . -}}
{{- $access := .Values.access | default dict -}}
{{- with $access.declaration }}
{{- if and .authentication (not $.Values.auth.enabled) }}
{{- fail "set auth.enabled instead of access.declaration.authentication, so that the chart's own commands can log in" }}
{{- end }}
{{- /* `apply` refuses these too, but only after the members have restarted. */}}
{{- if and (or .users .roles) (not $.Values.auth.enabled) (not (hasKey . "authentication")) }}
{{- fail "the users and roles of access.declaration protect nothing without authentication; set auth.enabled=true, or access.declaration.authentication=false to leave the cluster open" }}
{{- end }}
{{- if and (or (hasKey . "users") (hasKey . "roles") .authentication) (not (or $access.prune $access.keepUndeclared)) }}
{{- fail "set access.prune=true to delete the users and roles that access.declaration omits, or access.keepUndeclared=true to keep them. Either way, a declared user or role loses whatever the declaration does not give it" }}
{{- end }}
{{- $members := list -}}
{{- range until (int $.Values.members.replicas) -}}
{{- $members = append $members (include "conclave.memberUrl" (list $ (printf "%s-%d" (include "conclave.name" $) .) 2379)) -}}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "conclave.metadata" (list $ "-declaration" "access") | nindent 2 }}
data:
  DECLARATION: {{ toJson . | toJson }}
  PRUNE: {{ $access.prune | default false | quote }}
---
{{- $suffix := ternary (printf "-access-%s" (randAlphaNum 8 | lower)) "-access" $.Release.IsInstall }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "conclave.metadata" (list $ $suffix "access") | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 20
  {{- /* Exit code 3 reports an invalid declaration. */}}
  podFailurePolicy:
    rules:
      - { action: FailJob, onExitCodes: { containerName: apply, operator: In, values: [3] } }
  activeDeadlineSeconds: 3600
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "conclave.pod" (list $ "access" $.Values.scaleDownJob) | nindent 4 }}
      restartPolicy: Never
      {{- $ready := ternary "auth status | grep -q true" "user list > /dev/null" (eq (toString $.Values.auth.enabled) "true") }}
      {{- $wait := list "wait" (printf "until conclavectl %s; do sleep 3; done" $ready) }}
      {{- $apply := list "apply" "printenv DECLARATION | conclavectl apply - --prune=$PRUNE" }}
      {{- range $field, $step := dict "initContainers" $wait "containers" $apply }}
      {{ $field }}:
        - name: {{ first $step }}
          {{- include "conclave.container" (list $ $.Values.scaleDownJob) | nindent 10 }}
          workingDir: /etc/conclave/passwords
          command: [sh, -c, {{ last $step | quote }}]
          envFrom:
            - configMapRef: { name: {{ include "conclave.name" $ }}-declaration }
          env:
            - { name: CONCLAVECTL_ENDPOINTS, value: {{ join "," $members | quote }} }
            {{- include "conclave.clientEnv" $ | indent 12 }}
          volumeMounts:
            - { name: passwords, mountPath: /etc/conclave/passwords, readOnly: true }
            {{- if $.Values.tls.enabled }}
            - { name: tls, mountPath: /etc/conclave/tls, readOnly: true }
            {{- end }}
      {{- end }}
      volumes:
        {{- with $access.passwordSecret }}
        - { name: passwords, secret: { secretName: {{ quote . }} } }
        {{- else }}
        - { name: passwords, emptyDir: {} }
        {{- end }}
        {{- if $.Values.tls.enabled }}
        - { name: tls, secret: { secretName: {{ include "conclave.tlsSecret" $ | quote }} } }
        {{- end }}
{{- end }}
