# Three nodes on one machine. docs/deployment.md says how to make the image and the secret.
name: snakepit

x-node: &node
  image: ${IMAGE:?set it to the image that you built from packaging/Dockerfile}
  command:
    - serve
    - snakepit.yaml
    - --set=bootstrap_expect=3
    - --set=join=n1,n2,n3
    - --set=cluster_secret_file=/run/secrets/cluster
    - --set=http_listen=0.0.0.0:8080
    - --set=http_plain=true
    - --set=health_listen=8081
    - --set=log_level=info
  secrets: [cluster]
  read_only: true
  tmpfs: ["/tmp:exec,mode=1777"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  # A stop waits for running jobs, for stream_timeout at most.
  stop_grace_period: 16m
  healthcheck:
    # The image has no curl, and urllib would obey HTTP_PROXY.
    # It's one command for the shell, since podman 4.3 splits the items of a list at their spaces.
    test: |
      python3 -c '
      import http.client, sys
      host = http.client.HTTPConnection("127.0.0.1", 8081)
      host.request("GET", "/readyz")
      sys.exit(host.getresponse().status != 200)'
    interval: 5s
    start_period: 15m

# The ports have no TLS, so they are published on loopback only.
services:
  n1:
    <<: *node
    hostname: n1
    ports: ["127.0.0.1:8001:8080"]
    volumes: ["n1:/var/lib/snakepit"]
  n2:
    <<: *node
    hostname: n2
    ports: ["127.0.0.1:8002:8080"]
    volumes: ["n2:/var/lib/snakepit"]
  n3:
    <<: *node
    hostname: n3
    ports: ["127.0.0.1:8003:8080"]
    volumes: ["n3:/var/lib/snakepit"]

volumes:
  n1:
  n2:
  n3:

secrets:
  cluster:
    file: secrets/cluster
