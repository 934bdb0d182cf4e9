{{- $isRestricted := and .Values.networkPolicy.enabled .Values.networkPolicy.clients -}}
{{- if not (or .Values.tls.enabled (and .Values.insecure $isRestricted)) -}}
{{- fail (include "graftd.refusal" .) -}}
{{- end -}}
{{- if .Values.networkPolicy.enabled -}}
{{- $selector := include "graftd.selector" (list . "member") -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "graftd.metadata" (list . "" "member") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- $selector | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The members reach each other on all ports, because they join through the client port.
    - from:
        - podSelector:
            matchLabels: {{- $selector | nindent 14 }}
    - ports: [{port: 11000}]
      {{- with .Values.networkPolicy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- if .Values.archive.enabled }}
{{- $archiver := include "graftd.selector" (list . "archive") }}
    - ports: [{port: 11000}]
      from:
        - podSelector:
            matchLabels: {{- $archiver | nindent 14 }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "graftd.metadata" (list . "-archive" "archive") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- $archiver | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2382}]
      {{- with .Values.networkPolicy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- if and .Values.vizor.enabled (not .Values.tls.enabled) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "graftd.metadata" (list . "-vizor" "vizor") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "graftd.selector" (list . "vizor") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8090}]
      from:
        # The members send their events to this port.
        - podSelector:
            matchLabels: {{- $selector | nindent 14 }}
        {{- toYaml .Values.networkPolicy.clients | nindent 8 }}
{{- end }}
{{- end }}
