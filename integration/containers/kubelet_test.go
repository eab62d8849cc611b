//go:build integration && linux

package containers_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// kubelet stands in for the kubelet and the DNS of a cluster. Podman runs its pods.
type kubelet struct {
	*kubernetes

	engine  *engine
	hosts   string            // each pod's /etc/hosts
	started int               // each pod gets an address that no other has had
	running map[string]*pod   // by name
	claims  map[string]string // the folder of each claim, by name
}

func newKubelet(e *engine) *kubelet {
	e.podman("network", "create", "--disable-dns", "--subnet=10.78.0.0/24", "pods")
	return &kubelet{
		kubernetes: e.newKubernetes(), engine: e, hosts: e.write(e.TempDir(), "hosts", ""),
		running: map[string]*pod{}, claims: map[string]string{},
	}
}

// pod has the fields of a Pod that the tests act on.
type pod struct {
	Metadata struct{ Name, DeletionTimestamp string }
	Spec     struct {
		Hostname        string
		SecurityContext struct{ RunAsUser, RunAsGroup, FSGroup int }
		Volumes         []volume
		Containers      [1]struct {
			Image        string
			Args         []string
			VolumeMounts []struct{ Name, MountPath string }
			Ports        []struct {
				Name          string
				ContainerPort int
			}
			LivenessProbe, ReadinessProbe probe
			Lifecycle                     struct {
				PreStop struct{ Exec struct{ Command []string } }
			}
		}
	}

	container *container
	address   string
	ready     string // the condition that Kubernetes was last told
}

type probe struct{ HTTPGet struct{ Path, Port string } }

type volume struct {
	Name                  string
	Secret                *struct{ SecretName string }
	PersistentVolumeClaim *struct{ ClaimName string }
}

func (p *pod) url(portName string) string {
	for _, port := range p.Spec.Containers[0].Ports {
		if port.Name == portName {
			return fmt.Sprint("http://", p.address, ":", port.ContainerPort)
		}
	}
	p.container.Fatalf("the pod has no port %s", portName)
	return ""
}

// syncPods does a kubelet's work once: it stops deleted pods, starts new ones, and reports their readiness.
func (k *kubelet) syncPods() {
	var pods struct{ Items []*pod }
	k.decode(k.kubectl("get", "pods", "-o=json"), &pods)
	for _, listed := range pods.Items {
		switch p := k.running[listed.Metadata.Name]; {
		case p == nil:
			k.startPod(listed)
		case listed.Metadata.DeletionTimestamp != "":
			k.stopPod(p)
		default:
			k.report(p)
		}
	}
}

func (k *kubelet) stopPod(p *pod) {
	if p.container.runs() {
		k.run(p.container.exec(p.Spec.Containers[0].Lifecycle.PreStop.Exec.Command...)...)
		p.container.stop()
	}
	k.kubectl("delete", "pod", p.Metadata.Name, "--force", "--wait=false")
	delete(k.running, p.Metadata.Name)
}

func (k *kubelet) startPod(p *pod) {
	k.run(k.post(p.Metadata.Name, "binding", `"apiVersion": "v1", "kind": "Binding", "target": {"name": "machine"}`)...)
	spec, security := p.Spec.Containers[0], p.Spec.SecurityContext
	k.started++
	p.address = fmt.Sprint("10.78.0.", 1+k.started)
	flags := []string{
		"--network=pods", "--ip=" + p.address, "--hostname=" + p.Spec.Hostname, "--no-hosts", "--volume=" + k.hosts + ":/etc/hosts:ro",
		fmt.Sprint("--user=", security.RunAsUser, ":", security.RunAsGroup),
	}
	for _, mount := range spec.VolumeMounts {
		i := slices.IndexFunc(p.Spec.Volumes, func(v volume) bool { return v.Name == mount.Name })
		flags = append(flags, "--volume="+k.provide(p.Spec.Volumes[i], security.FSGroup)+":"+mount.MountPath)
	}
	p.container = k.engine.start(slices.Concat(flags, []string{spec.Image}, spec.Args)...)
	k.running[p.Metadata.Name] = p
}

// provide returns a volume's folder.
func (k *kubelet) provide(v volume, group int) string {
	owner := fmt.Sprint("0:", group)
	switch {
	case v.Secret != nil:
		var secret struct{ Data map[string][]byte }
		k.decode(k.kubectl("get", "secret", v.Secret.SecretName, "-o=json"), &secret)
		dir := k.folder(owner, "755")
		for key, value := range secret.Data {
			k.write(dir, "..data/"+key, string(value))
			k.run("ln", "-s", "..data/"+key, dir)
		}
		return dir
	case v.PersistentVolumeClaim != nil:
		name := v.PersistentVolumeClaim.ClaimName
		if k.claims[name] == "" {
			k.claims[name] = k.folder(owner, "2775")
		}
		k.run("chmod", "-R", "g+rwX", k.claims[name]) // some storage drivers apply fsGroup at each mount
		return k.claims[name]
	default:
		return k.folder(owner, "2777")
	}
}

// passes gives up soon on connecting, since nothing answers at the address of a container that has ended.
func (k *kubelet) passes(p *pod, check probe) bool {
	_, err := k.try(k.curl("--connect-timeout", "2", p.url(check.HTTPGet.Port)+check.HTTPGet.Path)...)
	return err == nil
}

func (k *kubelet) report(p *pod) {
	ready := "False"
	if k.passes(p, p.Spec.Containers[0].ReadinessProbe) {
		ready = "True"
	}
	if ready == p.ready {
		return
	}
	k.kubectl("patch", "pod", p.Metadata.Name, "--subresource=status", "-p", fmt.Sprintf(
		`{"status": {"phase": "Running", "podIP": %q, "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}}`,
		p.address, ready, time.Now().Format(time.RFC3339)))
	p.ready = ready
}

// resolve gives the headless service's name the addresses that Kubernetes lists for it.
func (k *kubelet) resolve() {
	var lines []string
	for _, address := range k.endpoints("snakepit-nodes") {
		lines = append(lines, address+" snakepit-nodes.tools.svc")
	}
	k.check(os.WriteFile(k.hosts, []byte(strings.Join(lines, "\n")+"\n"), 0o644))
}

// settled runs the pods, and reports whether there are just so many, all ready and of the latest revision.
func (k *kubelet) settled(replicas int) bool {
	k.syncPods()
	k.resolve()
	var set struct {
		Metadata struct{ Generation int }
		Status   struct{ ObservedGeneration, UpdatedReplicas, ReadyReplicas int }
	}
	k.decode(k.kubectl("get", "statefulset/snakepit", "-o=json"), &set)
	return set.Status.ObservedGeneration == set.Metadata.Generation && set.Status.UpdatedReplicas == replicas &&
		set.Status.ReadyReplicas == replicas && len(k.running) == replicas
}

func (k *kubelet) settle(replicas int) {
	k.Helper()
	k.eventually(fmt.Sprint(replicas, " pods are ready"), func() bool { return k.settled(replicas) })
	k.running["snakepit-0"].container.awaitCluster(replicas)
}
