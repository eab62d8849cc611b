{{- $service := .Values.service | default dict }}
# Callers reach the ready pods here.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "snakepit.name" . }}
  {{- include "snakepit.metadata" (list . $service) | nindent 2 }}
spec:
  selector: {{ include "snakepit.selector" . }}
  {{- range $field, $value := omit $service "port" "nodePort" "labels" "annotations" }}
  {{ $field }}: {{ toJson $value }}
  {{- end }}
  ports:
    - name: http
      port: {{ $service.port | default 8080 }}
      targetPort: http
      {{- with $service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
      {{- if eq (include "snakepit.scheme" .) "https" }}
      appProtocol: https
      {{- end }}
---
# Nodes find each other here. No pod is ready before they have, or while it gets its copies of checkpoints,
# so it lists unready pods too.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "snakepit.name" . }}-nodes
  {{- include "snakepit.metadata" (list . dict) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "snakepit.selector" . }}
  ports:
    - {name: cluster, port: 7070, targetPort: cluster, appProtocol: tcp}
    - {name: health, port: 8081, targetPort: health}
