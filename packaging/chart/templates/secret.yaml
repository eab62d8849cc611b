{{- if not .Values.existingSecret }}
{{- $name := printf "%s-cluster" (include "snakepit.name" .) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "snakepit.metadata" (list . dict) | nindent 2 }}
data:
  # An upgrade keeps the secret that is there.
  secret: {{ lookup "v1" "Secret" .Release.Namespace $name | dig "data" "secret" (randAlphaNum 48 | b64enc) | quote }}
{{- end }}
