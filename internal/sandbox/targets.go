package sandbox

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// LookEvery is how often a host looks whether a path of Policy.Read was replaced, also while no call comes.
const LookEvery = time.Second

// ErrReplaced is the cause of a call's failure if another worker, with a newer sandbox, may run it.
var ErrReplaced = errors.New("a readable path was replaced")

// Targets names the file or folder to which each path of Policy.Read leads, as proto/SANDBOX.md says.
// A sandbox is bound to the targets of its start.
type Targets map[string]string

// target is a file or a folder. The zero value is none.
type target struct {
	device, inode uint64
	isFolder      bool
}

// Path is what a path of Policy.Read was at one moment.
type Path struct {
	Name      string
	IsMissing bool // it leads nowhere, and all else is as it was before
	IsInner   bool // another of the paths has its whole route, so a sandbox sees a new target at once

	target    target
	route     route
	isWaySeen bool // a part of its route lies in another of the paths, so a sandbox follows a change of it
	mayVanish bool // see StaysWhole
}

// Target is the path's value in Targets; empty: it has never led anywhere.
func (p Path) Target() string {
	if p.target == (target{}) {
		return ""
	}
	way := p.route
	if !p.isWaySeen { // A sandbox keeps its own copy of these links.
		way = way[len(way)-1:]
	}
	return fmt.Sprintf("%d:%d:%d", p.target.device, p.target.inode, way.sum())
}

// StaysWhole reports whether a sandbox with namespaces reads the path as before after a replacement. It has always been a file
// on a way that the sandbox doesn't see.
func (p Path) StaysWhole() bool { return !p.mayVanish }

// IsLostTo reports whether a sandbox with these targets can't see the path's target.
func (p Path) IsLostTo(bound Targets) bool {
	was, ok := bound[p.Name]
	return ok && !p.IsInner && p.Target() != "" && was != p.Target()
}

// View is what the paths of a policy were at one moment.
type View struct {
	Paths   []Path
	Missing error // of a path that leads nowhere; nil: there is none
	IsLocal bool  // all lie on this machine's file systems, so the kernel has their names in memory
}

// Look returns the next view. It blocks while a file system doesn't answer.
func (v View) Look(policy string) View {
	parsed, _ := Parse(policy) // Workers refuse a policy that can't be read.
	now := View{IsLocal: true}
	for _, name := range parsed.Read {
		found, way, err := resolve(name)
		path := Path{Name: name, target: found, route: way}
		if err != nil {
			path, now.Missing = v.path(name), err
			path.IsMissing = true
		}
		now.Paths = append(now.Paths, path)
		now.IsLocal = now.IsLocal && !slices.ContainsFunc(way, isRemote)
	}
	for i := range now.Paths {
		if p := &now.Paths[i]; !p.IsMissing {
			p.IsInner = slices.ContainsFunc(now.Paths, p.liesIn)
			p.isWaySeen = slices.ContainsFunc(now.Paths, p.passesThrough)
			p.mayVanish = p.target.isFolder || p.isWaySeen || v.path(p.Name).mayVanish
		}
	}
	return now
}

// resolve reads a path until two readings agree. A link that is renamed during one gives the target of one moment
// with the route of another, which would pass for a replacement.
func resolve(name string) (found target, way route, err error) {
	const readings = 5
	for range readings {
		lastFound, lastWay := found, way
		found, err = targetOf(name)
		way = routeOf(name)
		if found == lastFound && slices.Equal(way, lastWay) {
			break
		}
	}
	return found, way, err
}

func (p Path) passesThrough(folder Path) bool {
	return folder.Name != p.Name && slices.ContainsFunc(p.route, folder.route.holds)
}

func (v View) path(name string) Path {
	for _, p := range v.Paths {
		if p.Name == name {
			return p
		}
	}
	return Path{Name: name}
}

// liesIn is false for a path on another device, since a sandbox doesn't see later mounts.
func (p Path) liesIn(folder Path) bool {
	if !isBelow(p.Name, folder.Name) || p.target.device != folder.target.device {
		return false
	}
	isOutside := func(name string) bool { return !folder.route.holds(name) && !slices.Contains(folder.route, name) }
	return !slices.ContainsFunc(p.route, isOutside)
}

func isBelow(path, folder string) bool {
	below, err := filepath.Rel(folder, path)
	return err == nil && below != "." && filepath.IsLocal(below)
}

// Targets gives the view's targets. That of a path which has never led anywhere equals no later one.
func (v View) Targets() Targets {
	all := Targets{}
	for _, p := range v.Paths {
		all[p.Name] = p.Target()
	}
	return all
}

// LostTo returns a path whose target a sandbox with these targets can't see; empty: there is none.
func (v View) LostTo(bound Targets) string {
	for _, p := range v.Paths {
		if p.IsLostTo(bound) {
			return p.Name
		}
	}
	return ""
}

// IsPresent reports whether each path leads to its target. It takes a system call for each, and more for one that lies in another.
func (v View) IsPresent() bool {
	for _, p := range v.Paths {
		if found, err := targetOf(p.Name); err != nil || found != p.target {
			return false
		}
		if p.isWaySeen && !slices.Equal(routeOf(p.Name), p.route) {
			return false
		}
	}
	return true
}
