{{- if (.Values.backup).enabled }}
{{- fail "backup.enabled no longer exists, so nothing would be backed up; remove it and set archive.enabled=true (see docs/operations/helm.md). The old backups stay on their volume." }}
{{- end }}
{{- if .Values.archive.enabled }}
{{- $name := include "graftd.name" . }}
{{- $selector := include "graftd.selector" (list . "archive") -}}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "graftd.metadata" (list . "-archive" "archive") | nindent 2 }}
spec:
  # An archive has one writer.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $selector | nindent 8 }}
    spec:
      {{- include "graftd.pod" . | nindent 6 }}
      containers:
        - name: archive
          {{- include "graftd.container" . | nindent 10 }}
          command: [graftd, archive, run]
          args:
            - -keep={{ .Values.archive.keep }}
            {{- with .Values.archive.maxSize }}
            - -max-size={{ . }}
            {{- end }}
            - -metrics-addr=[::]:2382
            {{- range .Values.archive.extraArgs }}
            - {{ quote . }}
            {{- end }}
            # The root of a volume belongs to root and may contain lost+found.
            - /var/lib/graftd-archive/{{ $name }}
          # These are variables so that they also apply to `graftd client` under kubectl exec.
          env:
            # With the members' own names, unlike with a service, the archiver can choose a follower, and
            # can leave a failed member before its readiness probe has noticed.
            - {name: GRAFTD_ENDPOINTS, value: {{ include "graftd.endpoints" . | quote }}}
            {{- if .Values.tls.enabled }}
            - {name: GRAFTD_CERTS, value: /etc/graftd/certs}
            {{- end }}
          ports:
            - {name: metrics, containerPort: 2382}
          readinessProbe:
            httpGet: {path: /metrics, port: metrics, scheme: HTTP}
            timeoutSeconds: 5
          resources: {{- toYaml .Values.archive.resources | nindent 12 }}
          volumeMounts:
            - {name: archive, mountPath: /var/lib/graftd-archive}
            {{- if .Values.tls.enabled }}
            - {name: certs, mountPath: /etc/graftd/certs, readOnly: true}
            {{- end }}
      volumes:
        - name: archive
          persistentVolumeClaim:
            claimName: {{ .Values.archive.persistence.existingClaim | default (printf "%s-archive" $name) }}
        {{- if .Values.tls.enabled }}
        - name: certs
          secret: {secretName: {{ $name }}-archive-tls, defaultMode: 0440}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata: {{- include "graftd.metadata" (list . "-archive" "archive") | nindent 2 }}
spec:
  selector: {{- $selector | nindent 4 }}
  ports:
    - {name: metrics, port: 2382, targetPort: metrics}
{{- if not .Values.archive.persistence.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{- include "graftd.metadata" (list . "-archive" "archive") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
spec: {{- include "graftd.claim" .Values.archive.persistence | nindent 2 }}
{{- end }}
{{- end }}
