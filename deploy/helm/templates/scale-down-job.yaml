{{/*
Removes members from the cluster before the StatefulSet deletes their pods, so that quorum is never at risk.

A hook runs before the new objects are applied, so it reads the membership ConfigMap of the running release.
Its entry for the new size is empty unless the cluster shrinks. Unlike `lookup`, this also works for
`helm rollback` and for tools that use `helm template`, which can run the hook before the first installation.

A failed upgrade can update the ConfigMap but not the StatefulSet, whose removed members then rejoin. If the
entry is empty, the Job therefore looks for extra members in the member list. If the list is unavailable, it removes
none, so a cluster that is down can still be upgraded.

A rollback renders no template, so validate.yaml cannot reject one that turns TLS off. The Job of the target
revision does that instead, before any object has changed. It permits the rollback of a failed upgrade, whose
members still respond without TLS, and have no peer URL with it. Peer URLs keep TLS after a return to
`allowPlaintext`, so the Job checks them then too.

`helm template` always renders an installation, and `kubectl apply` cannot change a Job, so that name has a checksum.
*/}}
{{- include "conclave.defaults" . -}}
{{- $checksum := list .Chart.Version .Values | toJson | sha256sum | trunc 8 -}}
{{- $suffix := ternary (printf "-scale-down-%s" $checksum) "-scale-down" .Release.IsInstall -}}
{{- $name := include "conclave.name" . -}}
{{- $remaining := list -}}
{{- range until (int .Values.members.replicas) -}}
{{- $remaining = append $remaining (include "conclave.memberUrl" (list $ (printf "%s-%d" $name .) 2379)) -}}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "conclave.metadata" (list . $suffix "scale-down") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 1
  activeDeadlineSeconds: 280
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "conclave.pod" (list . "scale-down" .Values.scaleDownJob) | nindent 4 }}
      restartPolicy: Never
      containers:
        - name: remove-members
          {{- include "conclave.container" (list . .Values.scaleDownJob) | nindent 10 }}
          command:
            - sh
            - -c
            - |
              {{- if not .Values.tls.enabled }}
              is_plaintext() {
                list=$(conclavectl member list 2>/dev/null) || [ "$REQUIRES_TLS" = false ] || return
                ! echo "$list" | cut -d ' ' -f 4 | grep -q https:
              }
              if [ -n "$REQUIRES_TLS" ] && ! is_plaintext; then
                echo 'TLS cannot be turned off; nothing was changed. If the release is now pending-rollback, roll back to the revision that helm history shows as deployed. If no member has ever started with TLS, add --no-hooks instead' >&2
                exit 1
              fi
              {{- end }}
              extra() { conclavectl member list | cut -d ' ' -f 3 | grep -x '{{ $name }}-[{{ .Values.members.replicas }}-9],' | sort -r | tr -d ,; }
              [ -n "$CONCLAVECTL_REMOVE_MEMBERS" ] || set -- $(extra)
              exec conclavectl member remove --ignore-missing "$@"
          env:
            - { name: CONCLAVECTL_ENDPOINTS, value: {{ join "," $remaining | quote }} }
            - { name: CONCLAVECTL_DIAL_TIMEOUT, value: 10s }
            - { name: CONCLAVECTL_COMMAND_TIMEOUT, value: 20s }
            - name: CONCLAVECTL_REMOVE_MEMBERS
              valueFrom:
                configMapKeyRef:
                  name: {{ $name }}-membership
                  key: remove-for-size-{{ .Values.members.replicas }}
                  optional: true
            - name: REQUIRES_TLS
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-membership, key: requires-tls, optional: true }
            {{- include "conclave.clientEnv" . | indent 12 }}
      {{- if .Values.tls.enabled }}
          volumeMounts:
            - { name: tls, mountPath: /etc/conclave/tls, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: {{ include "conclave.tlsSecret" . | quote }}, optional: true }
      {{- end }}
