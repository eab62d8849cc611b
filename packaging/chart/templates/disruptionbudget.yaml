apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "snakepit.name" . }}
  {{- include "snakepit.metadata" (list . dict) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "snakepit.selector" . }}
