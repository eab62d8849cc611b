package assembly

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// knobPath is a path that a knob names, or stands for by default.
type knobPath struct {
	knob, path string
	isWritten  bool
}

// nameMissingRight gives the error of a failed start the knob whose port or path this user has no right to.
// Other errors stay as they are.
func (s *settings) nameMissingRight(cfg Config, err error) error {
	if err == nil {
		return nil
	}
	if knob := s.knobOfRefusedPort(err); knob != "" {
		return refusal(err, knob, "ports below 1024 need root or CAP_NET_BIND_SERVICE: set the knob "+knob+" to a higher port")
	}
	for _, p := range s.knobPaths(cfg) {
		if hint := p.explain(err); hint != "" {
			return refusal(err, p.knob, hint)
		}
	}
	return err
}

// tellsOfRefusal goes by the system's own words, since the errors of the builder of environments arrive as text.
func tellsOfRefusal(err error) bool {
	text := strings.ToLower(err.Error())
	return strings.Contains(text, syscall.EACCES.Error()) || strings.Contains(text, syscall.EROFS.Error())
}

func refusal(err error, knob, hint string) error {
	e := *errdefs.Of(err)
	if e.Reason == errdefs.Internal {
		e.Message = err.Error() // the system's words, which are for the operator who starts the host
	}
	e.Reason, e.Path, e.Hint = errdefs.InvalidConfig, knob, hint
	return &e
}

func (s *settings) knobOfRefusedPort(err error) string {
	var op *net.OpError
	if !errors.As(err, &op) || op.Op != "listen" || !errors.Is(op, fs.ErrPermission) {
		return ""
	}
	refused, ok := op.Addr.(*net.TCPAddr)
	if !ok || refused.Port >= 1024 {
		return ""
	}
	addresses := map[string]string{"http_listen": s.loaded.HTTPAddress(), "health_listen": s.loaded.HealthAddress(), "cluster_listen": s.host.ClusterListen}
	for knob, address := range addresses {
		if strings.HasSuffix(address, ":"+strconv.Itoa(refused.Port)) {
			return knob
		}
	}
	return ""
}

func (s *settings) knobPaths(cfg Config) []knobPath {
	data, _ := s.dataDir(cfg) // after an error there is no path to look at
	all := []knobPath{
		{knob: "data_dir", path: data, isWritten: true},
		{knob: "tls_dir", path: s.host.TLSDir},
		{knob: "cluster_secret_file", path: s.loaded.ClusterSecretPath()},
	}
	for i := range s.pools {
		spec := s.statedEnvironmentOf(i)
		all = append(all, knobPath{knob: "requirements", path: spec.Requirements}, knobPath{knob: "project", path: spec.Project})
		all = append(all, knobPath{knob: "environment_dir", path: spec.Cache, isWritten: true})
	}
	return append(all, knobPath{knob: "tls_dir", path: s.host.TLSDir, isWritten: true}) // only a node that gets a certificate writes
}

// explain returns a hint if err speaks of the path and this user lacks the right to it.
func (p knobPath) explain(err error) string {
	if p.path == "" {
		return ""
	}
	existing, first := splitExisting(filepath.Clean(p.path))
	if !strings.Contains(err.Error(), first) {
		return ""
	}
	flag := ""
	if p.knob == "data_dir" {
		flag = ", or --data-dir,"
	}
	switch {
	case p.isWritten && tellsOfRefusal(err) && isRefused(tryWriting(existing)):
		return "this user can't write " + existing + ": set the knob " + p.knob + flag + " to a folder that it can write"
	case !p.isWritten && isRefused(tryReading(p.path)):
		return "this user can't read " + p.path + ": give it that right, or change the knob " + p.knob
	}
	return ""
}

// splitExisting returns the nearest path at or above path that is known to exist, and the first below that on
// the way to path. Both are path if that exists.
func splitExisting(path string) (existing, first string) {
	existing, first = path, path
	for {
		if _, err := os.Stat(existing); err == nil || filepath.Dir(existing) == existing {
			return existing, first
		}
		existing, first = filepath.Dir(existing), existing
	}
}

func tryWriting(dir string) error {
	f, err := os.CreateTemp(dir, ".snakepit-*")
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

func tryReading(path string) error {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may be a pipe
	if err != nil {
		return err
	}
	return f.Close()
}

func isRefused(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)
}
