{{- if .Values.serviceMonitor.enabled }}
{{- $name := include "graftd.name" . -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "graftd.metadata" (list . "" "metrics") | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # graftd's alert rules expect the job "graftd".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "graftd.selector" (list . "member") | nindent 6 }}
  endpoints:
    - port: client
      path: /metrics
      scheme: {{ include "graftd.scheme" . }}
      interval: {{ .Values.serviceMonitor.interval }}
      {{- if .Values.tls.enabled }}
      tlsConfig:
        serverName: {{ $name }}
        ca:
          secret: {name: {{ $name }}-metrics-tls, key: ca.crt}
        cert:
          secret: {name: {{ $name }}-metrics-tls, key: tls.crt}
        keySecret: {name: {{ $name }}-metrics-tls, key: tls.key}
      {{- end }}
{{- if .Values.archive.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "graftd.metadata" (list . "-archive" "metrics") | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "graftd.selector" (list . "archive") | nindent 6 }}
  endpoints:
    - port: metrics
      path: /metrics
      scheme: http
      interval: {{ .Values.serviceMonitor.interval }}
      # The alert GraftdArchiveStale expects this job, and an instance that outlasts the pod.
      relabelings:
        - {targetLabel: job, replacement: graftd-archive}
        - {targetLabel: instance, replacement: {{ $name }}-archive.{{ .Release.Namespace }}}
{{- end }}
{{- end }}
