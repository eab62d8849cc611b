// Package containers tests the Dockerfile, the compose file and the Helm chart without a container engine.
// Helm, Compose and the control plane of Kubernetes are real. The tests stand in for the image builder, the
// kubelet and DNS, and run each container in namespaces. They need root and the tools of `make test-system`.
package containers
