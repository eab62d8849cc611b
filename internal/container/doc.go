// Package container knows what a container's runtime sets for this process: a limit on its memory, and the
// variables that Kubernetes gives a pod for each Service of its namespace.
//
// [Memory] reads the limit that cgroups put on the memory of this process and its children, and how much of it
// is left. It knows cgroup v1 and v2. Without them, as off Linux, it finds no limit.
package container
