# The list is not part of the pod template, because a pod that has not been updated yet would keep the old one.
# After losing its volume, the first member of a growing release would then create a cluster alone.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "graftd.metadata" (list . "" "member") | nindent 2 }}
data:
  peers: {{ include "graftd.endpoints" . | quote }}
