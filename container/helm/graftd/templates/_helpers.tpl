{{/* The prefix of all object names. A StatefulSet's name may have 52 characters. */}}
{{- define "graftd.name" -}}
{{- $name := ternary .Release.Name (printf "%s-graftd" .Release.Name) (contains "graftd" .Release.Name) -}}
{{- if gt (len $name) 52 -}}
{{- fail (printf "the name %s is longer than 52 characters; choose a shorter release name" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The DNS domain in which the headless service publishes the members. */}}
{{- define "graftd.memberDomain" -}}
{{ include "graftd.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The client addresses of all members, separated by commas. */}}
{{- define "graftd.endpoints" -}}
{{- range $index := until (int .Values.replicas) -}}
{{ if $index }},{{ end }}{{ include "graftd.name" $ }}-{{ $index }}.{{ include "graftd.memberDomain" $ }}:11000
{{- end -}}
{{- end }}

{{- define "graftd.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}

{{/* The error for values that would open a store without TLS to every pod. */}}
{{- define "graftd.refusal" -}}
without TLS, every pod that can reach the members can read and write all data. Set tls.enabled=true (see docs/operations/helm.md), or set insecure and list the trusted pods in networkPolicy.clients. To trust the namespace {{ .Release.Namespace }}, save these values in a file, and pass it with --values:

insecure: true
networkPolicy:
  enabled: true
  clients:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: {{ quote .Release.Namespace }}
{{- end }}

{{/* The labels that select a component. The argument is (list $ COMPONENT). */}}
{{- define "graftd.selector" -}}
app.kubernetes.io/name: graftd
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* The metadata of an object. The argument is (list $ NAME-SUFFIX COMPONENT). */}}
{{- define "graftd.metadata" -}}
{{- $root := first . -}}
name: {{ include "graftd.name" $root }}{{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "graftd.selector" (list $root (last .)) | nindent 2 }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
{{- end }}

{{/* The fields that all pods share. Service links would define GRAFTD_* variables, which graftd reads as flags. */}}
{{- define "graftd.pod" -}}
enableServiceLinks: false
automountServiceAccountToken: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* The fields that all containers share. */}}
{{- define "graftd.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The spec of a volume claim. The argument has the fields size and storageClass. */}}
{{- define "graftd.claim" -}}
accessModes: [ReadWriteOnce]
resources:
  requests: {storage: {{ quote .size }}}
{{- with .storageClass }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
