// Package containers tests the Dockerfiles, the compose file and the Helm chart. Podman, runc, Compose, Helm and the
// control plane of Kubernetes are real. The tests import their own base images, so they need no registry, and they
// stand in for the kubelet and the cluster's DNS. They need root and the tools of `make test-system`.
package containers
