apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "snakepit.labels" . }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-nodes
  # A pod is ready only with a majority, so none may wait for another. Updates still go one by one.
  podManagementPolicy: Parallel
  updateStrategy: {type: {{ .Values.updateStrategy }}}
  minReadySeconds: 5
  selector:
    matchLabels: {{ include "snakepit.labels" . }}
  template:
    metadata:
      labels: {{ include "snakepit.labels" . }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      # The variables for a service such as snakepit-nodes would be taken for knobs.
      enableServiceLinks: false
      serviceAccountName: {{ quote .Values.serviceAccountName }}
      automountServiceAccountToken: {{ not (empty .Values.serviceAccountName) }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ include "snakepit.labels" . }}
      {{- end }}
      containers:
        - name: snakepit
          image: {{ required "build an image from packaging/Dockerfile, and name it with --set image=NAME:TAG" .Values.image | quote }}
          args:
            - serve
            - snakepit.yaml
            {{- include "snakepit.flags" . | trim | nindent 12 }}
          env: {{ toJson .Values.env }}
          envFrom: {{ toJson .Values.envFrom }}
          resources: {{ toJson .Values.resources }}
          ports:
            - {name: cluster, containerPort: 7070}
            - {name: http, containerPort: 8080}
            - {name: health, containerPort: 8081}
          # A node is live while it joins or builds, so it needs no startup probe.
          livenessProbe:
            httpGet: {path: /livez, port: health}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: {{ quote .Values.readinessPath }}, port: health}
            periodSeconds: 3
            timeoutSeconds: 3
          lifecycle:
            # The node serves on until the proxies have heard that its pod ends.
            preStop:
              exec: {command: [sleep, "5"]}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/snakepit}
            - {name: secret, mountPath: /etc/snakepit, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: secret
          secret:
            secretName: {{ .Values.existingSecret | default (printf "%s-cluster" .Release.Name) }}
        - {name: tmp, emptyDir: {}}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
