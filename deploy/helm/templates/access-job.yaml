{{/* Runs `conclavectl apply` after every installation and upgrade. An earlier chart's values have no such key. */}}
{{- $access := .Values.access | default dict -}}
{{- with $access.declaration }}
{{- if and (hasKey . "authentication") (not $.Values.auth.enabled) }}
{{- fail "set auth.enabled instead of access.declaration.authentication, so that the chart's own commands can log in" }}
{{- end }}
{{- $members := list -}}
{{- range until (int $.Values.members.replicas) -}}
{{- $members = append $members (include "conclave.memberUrl" (list $ (printf "%s-%d" (include "conclave.name" $) .) 2379)) -}}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "conclave.metadata" (list $ "-access" "access") | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 3600
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "conclave.pod" (list $ "access" $.Values.scaleDownJob) | nindent 4 }}
      restartPolicy: Never
      containers:
        - name: apply
          {{- include "conclave.container" (list $ $.Values.scaleDownJob) | nindent 10 }}
          workingDir: /etc/conclave/passwords
          {{- /* It waits for the members, but does not repeat an invalid declaration, which has exit code 3. */}}
          command:
            - sh
            - -c
            - until printenv DECLARATION | conclavectl apply -{{ if $access.prune }} --prune{{ end }}; do [ $? != 3 ] || exit 3; sleep 3; done
          env:
            - { name: DECLARATION, value: {{ toJson . | replace "$" "$$" | toJson }} }
            - { name: CONCLAVECTL_ENDPOINTS, value: {{ join "," $members | quote }} }
            {{- include "conclave.clientEnv" $ | indent 12 }}
          volumeMounts:
            - { name: passwords, mountPath: /etc/conclave/passwords, readOnly: true }
            {{- if $.Values.tls.enabled }}
            - { name: tls, mountPath: /etc/conclave/tls, readOnly: true }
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
