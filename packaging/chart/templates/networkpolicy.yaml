{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "snakepit.name" . }}
  {{- include "snakepit.metadata" (list . dict) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ include "snakepit.selector" . }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7070}]
      from:
        - podSelector:
            matchLabels: {{ include "snakepit.selector" . }}
        {{- range .Values.networkPolicy.clusterFrom }}
        - {{ toJson . }}
        {{- end }}
    - ports: [{port: 8080}]
      from: {{ .Values.networkPolicy.httpFrom | default list | toJson }}
    - ports: [{port: 8081}]
      from: {{ .Values.networkPolicy.healthFrom | default list | toJson }}
{{- end }}
