{{- $name := include "graftd.name" . }}
{{- $scheme := include "graftd.scheme" . }}
{{- $selector := include "graftd.selector" (list . "member") -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "graftd.metadata" (list . "" "member") | nindent 2 }}
spec:
  serviceName: {{ $name }}-headless
  replicas: {{ .Values.replicas }}
  # After all members have stopped, none becomes ready until a majority runs.
  podManagementPolicy: Parallel
  # DNS may give out a restarted member's old address for 30 s. The next member must not stop before that.
  minReadySeconds: 35
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $selector | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "graftd.pod" . | nindent 6 }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity.mode "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ .Values.antiAffinity.topologyKey }}
              labelSelector:
                matchLabels: {{- $selector | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ .Values.antiAffinity.topologyKey }}
                labelSelector:
                  matchLabels: {{- $selector | nindent 20 }}
          {{- end }}
      containers:
        - name: graftd
          {{- include "graftd.container" . | nindent 10 }}
          command: [graftd, node]
          args:
            - -id=$(POD_NAME)
            # The root of a volume belongs to root and may contain lost+found.
            - -data-dir=/var/lib/graftd/data
            - -raddr=$(POD_NAME).{{ include "graftd.memberDomain" . }}:12000
            - -peers=$(PEERS)
            {{- if not .Values.tls.enabled }}
            - -insecure
            {{- end }}
            {{- if .Values.vizor.enabled }}
            - -vizor={{ $scheme }}://{{ $name }}-vizor:8090
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: PEERS
              valueFrom:
                configMapKeyRef: {name: {{ $name }}, key: peers}
            {{- if .Values.tls.enabled }}
            # This is a variable so that it also applies to `graftd client` under kubectl exec.
            - {name: GRAFTD_CERTS, value: /etc/graftd/certs/$(POD_NAME)}
            {{- end }}
          # The Service still sends connections to a pod for a moment after its deletion.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          ports:
            - {name: client, containerPort: 11000}
            - {name: peer, containerPort: 12000}
          # A member has ten minutes to load its data or to find the cluster.
          startupProbe:
            httpGet: {path: /livez, port: client, scheme: {{ upper $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: client, scheme: {{ upper $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: client, scheme: {{ upper $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/graftd}
            {{- if .Values.tls.enabled }}
            - {name: certs, mountPath: /etc/graftd/certs, readOnly: true}
            {{- end }}
      {{- if .Values.tls.enabled }}
      volumes:
        # All pods of a StatefulSet have the same volumes. A subPath mount could select one member's
        # directory, but it would not receive renewed certificates.
        - name: certs
          projected:
            defaultMode: 0440
            sources:
              {{- range $index := until (int .Values.replicas) }}
              - secret:
                  name: {{ $name }}-{{ $index }}-tls
                  items:
                    {{- range list "ca.crt" "tls.crt" "tls.key" }}
                    - {key: {{ . }}, path: {{ $name }}-{{ $index }}/{{ . }}}
                    {{- end }}
              {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "graftd.claim" .Values.persistence | nindent 8 }}
