//go:build integration && linux

package containers_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestPodsLearnTheirZoneFromKubernetes(t *testing.T) {
	slow.System(t)
	installed := useTools(t)
	r := rig{t}
	t.Setenv("HOME", t.TempDir())
	k := r.newNetwork().newKubernetes()
	k.kubectl("create", "-f", r.write(t.TempDir(), "node.yaml", "apiVersion: v1\nkind: Node\nmetadata: {name: machine, labels: {topology.kubernetes.io/zone: west}}"))
	k.helm("-f", r.write(t.TempDir(), "values.yaml", usualValues), "--set=zoneFrom=pod,replicas=1")
	k.kubectl("wait", "--for=create", "--timeout=2m", "pod/snakepit-0")
	k.run(k.post("snakepit-0", "binding", `"apiVersion": "v1", "kind": "Binding", "target": {"kind": "Node", "name": "machine"}`)...)
	field := k.get("pod/snakepit-0", `{.spec.containers[0].env[?(@.name=="SNAKEPIT_ZONE")].valueFrom.fieldRef.fieldPath}`)
	var labels map[string]string
	r.decode(k.get("pod/snakepit-0", "{.metadata.labels}"), &labels)
	r.contains(labels[strings.TrimSuffix(strings.TrimPrefix(field, "metadata.labels['"), "']")], "west")
	r.contains(k.get("pod/snakepit-0", "{.spec.topologySpreadConstraints[0].topologyKey}"), "topology.kubernetes.io/zone")

	k.helm("--set=zoneFrom=node,replicas=2")
	k.kubectl("wait", "--for=create", "--timeout=2m", "pod/snakepit-1")
	var lookUp, start []string
	r.decode(k.get("pod/snakepit-1", "{.spec.initContainers[0].command}"), &lookUp)
	r.decode(k.get("pod/snakepit-1", "{.spec.containers[0].command}"), &start)
	dir := t.TempDir()
	r.write(dir, "ca.crt", r.read(filepath.Dir(os.Getenv("KUBECONFIG")), "apiserver.crt"))
	r.check(os.Chmod(r.write(dir, "entrypoint", "#!/bin/sh\necho $SNAKEPIT_ZONE $1"), 0o755))
	zone := filepath.Join(dir, "zone")
	env := []string{
		"env", "PATH=" + dir + ":" + filepath.Join(installed, "python", "bin") + ":" + os.Getenv("PATH"),
		"KUBERNETES_SERVICE_HOST=127.0.0.1", "KUBERNETES_SERVICE_PORT=6443", "NODE_NAME=machine",
	}
	initContainer := k.in(slices.Concat(env, lookUp, []string{dir, zone})...)

	r.write(dir, "token", k.kubectl("create", "token", "default"))
	r.refused("forbidden", initContainer...)
	r.write(dir, "token", k.kubectl("create", "token", k.get("pod/snakepit-1", "{.spec.serviceAccountName}")))
	r.run(initContainer...)
	r.contains(r.run(slices.Concat(env, start[:len(start)-1], []string{zone, "serve"})...), "west serve")
	k.kubectl("label", "node/machine", "topology.kubernetes.io/zone-")
	r.refused("has no label", initContainer...)
}
