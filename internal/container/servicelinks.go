package container

import (
	"slices"
	"strings"
)

// IsServiceLink reports whether Kubernetes has set the variable name, in an environment of KEY=value pairs. For the Service
// snakepit-api it always sets SNAKEPIT_API_SERVICE_HOST, and names the others after that one.
func IsServiceLink(environ []string, name string) bool {
	return slices.ContainsFunc(environ, func(pair string) bool {
		key, _, _ := strings.Cut(pair, "=")
		service, isService := strings.CutSuffix(key, "_SERVICE_HOST")
		return isService && (name == key || isOrExtends(name, service+"_SERVICE_PORT") || isOrExtends(name, service+"_PORT"))
	})
}

func isOrExtends(name, stem string) bool { return name == stem || strings.HasPrefix(name, stem+"_") }
