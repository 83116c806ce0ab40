apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "gongji.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "gongji.labels" . }}
