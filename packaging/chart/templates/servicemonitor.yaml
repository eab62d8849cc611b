{{- if (.Values.serviceMonitor).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "snakepit.name" . }}
  {{- include "snakepit.metadata" (list . .Values.serviceMonitor) | nindent 2 }}
spec:
  selector:
    matchLabels: {{ include "snakepit.selector" . }}
  endpoints:
    # Only the nodes' Service has this port, and it lists unready pods too.
    - port: health
      path: /metrics
      {{- with .Values.serviceMonitor.interval }}
      interval: {{ quote . }}
      {{- end }}
      # The rules in packaging/monitoring/alerts.yml expect this name.
      relabelings: [{action: replace, targetLabel: job, replacement: snakepit}]
{{- end }}
