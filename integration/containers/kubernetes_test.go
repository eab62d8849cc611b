//go:build integration && linux

package containers_test

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"strings"
)

const kubeconfig = `apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: test, namespace: tools}}]
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", certificate-authority: apiserver.crt}}]
users: [{name: test, user: {token: %s}}]
`

// kubernetes is a real control plane on the loopback of a network. Its namespace "tools" enforces the restricted policy.
type kubernetes struct{ *network }

func (n *network) newKubernetes() *kubernetes {
	k, r := &kubernetes{n}, n.rig
	dir, token := r.TempDir(), rand.Text()
	config, key := r.write(dir, "config", fmt.Sprintf(kubeconfig, token)), filepath.Join(dir, "accounts.key")
	r.Setenv("KUBECONFIG", config)
	r.run("openssl", "genrsa", "-out", key, "2048")
	r.background("etcd", k.in("etcd", "--data-dir", filepath.Join(dir, "etcd"))...)
	r.background("kube-apiserver", k.in("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir="+dir,
		"--bind-address=127.0.0.1", "--advertise-address=10.78.0.1", "--service-cluster-ip-range=10.79.0.0/24",
		"--authorization-mode=RBAC", "--feature-gates=PodTopologyLabelsAdmission=true", // the default from 1.35 on
		"--token-auth-file="+r.write(dir, "tokens", token+",test,test,system:masters\n"),
		"--service-account-issuer=test", "--service-account-key-file="+key, "--service-account-signing-key-file="+key)...)
	r.eventually("the API server is ready", func() bool {
		_, err := r.try(k.in("kubectl", "get", "--raw", "/readyz")...)
		return err == nil
	})
	r.background("kube-controller-manager", k.in("kube-controller-manager", "--kubeconfig="+config, "--leader-elect=false", "--secure-port=0",
		"--controllers=statefulset,serviceaccount,endpoint,disruption")...)
	k.kubectl("create", "namespace", "tools")
	k.kubectl("label", "namespace", "tools", "pod-security.kubernetes.io/enforce=restricted")
	k.kubectl("wait", "--for=create", "--timeout=2m", "serviceaccount/default")
	return k
}

func (k *kubernetes) kubectl(args ...string) string {
	k.Helper()
	return k.run(k.in(append([]string{"kubectl"}, args...)...)...)
}

func (k *kubernetes) get(object, path string) string {
	return k.kubectl("get", object, "-o", "jsonpath="+path)
}

// helm installs or upgrades the release "snakepit".
func (k *kubernetes) helm(flags ...string) {
	k.Helper()
	k.run(k.in(append([]string{"helm", "upgrade", "--install", "--reuse-values", "snakepit", "packaging/chart"}, flags...)...)...)
}

func (k *kubernetes) endpoints(service string) []string {
	return strings.Fields(k.get("endpoints/"+service, "{.subsets[*].addresses[*].ip}"))
}

// eviction is the request that `kubectl drain` makes for a pod.
func (k *kubernetes) eviction(name string) []string {
	return k.post(name, "eviction", `"apiVersion": "policy/v1", "kind": "Eviction"`)
}

// post is the command that sends an object with the given fields to a pod's subresource.
func (k *kubernetes) post(name, subresource, fields string) []string {
	body := k.write(k.TempDir(), "body", fmt.Sprintf(`{%s, "metadata": {"name": %q}}`, fields, name))
	return k.in("kubectl", "create", "--raw", "/api/v1/namespaces/tools/pods/"+name+"/"+subresource, "-f", body)
}
