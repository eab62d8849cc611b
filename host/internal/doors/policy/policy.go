// Package policy tells how hosts and clients treat each operation of the API: who may call it, whether it's audited,
// whether it may be repeated, and which node answers. The policies are options on the methods in proto/snakepit/v1, and
// policy.proto explains them.
//
// The table is built at its first use. Callers mustn't change a policy.
package policy

import (
	"fmt"
	"iter"
	"maps"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Policy is the policy of one operation. Its getters are safe to call on a nil Policy, which allows nothing.
type Policy = snakepitv1.OperationPolicy

// table indexes the policies by method and by HTTP route. It leaves out policies that lack a required field.
type table struct {
	byMethod       map[string]*Policy // by "/service/method"
	methodsByRoute map[string]string
}

var loaded = sync.OnceValue(load) //nolint:gochecknoglobals // the result of a pure function

// Of returns the policy of a method, named as "/service/method". It returns nil if the method has no policy, or if the
// policy lacks a required field.
func Of(method string) *Policy { return loaded().byMethod[method] }

// OfRoute returns the policy of the method that answers an HTTP route, or nil. pattern is either the route that a policy
// declares, such as "GET /v1/status", or the generic form "POST /service/method".
func OfRoute(pattern string) *Policy {
	t := loaded()
	if method, isOwn := t.methodsByRoute[pattern]; isOwn {
		return t.byMethod[method]
	}
	return t.byMethod[strings.TrimPrefix(pattern, "POST ")]
}

// Routes yields each HTTP route that a policy declares, with the name of the method that answers it.
func Routes() iter.Seq2[string, string] { return maps.All(loaded().methodsByRoute) }

func load() table {
	t := table{byMethod: map[string]*Policy{}, methodsByRoute: map[string]string{}}
	for method, p := range withoutOption() {
		t.add(method, p)
	}
	for m := range methods() {
		p, _ := proto.GetExtension(m.Options(), snakepitv1.E_Policy).(*Policy)
		t.add(fmt.Sprintf("/%s/%s", m.Parent().FullName(), m.Name()), p)
	}
	return t
}

// add puts a method's policy into the table. It skips a policy that lacks a required field, so that the host refuses the
// method.
func (t table) add(method string, p *Policy) {
	if p.GetRole() == 0 || p.GetAudit() == 0 || p.GetRepeat() == 0 || p.GetAnswerer() == 0 {
		return
	}
	t.byMethod[method] = p
	if p.GetRoute() != "" {
		t.methodsByRoute[p.GetRoute()] = method
	}
}

// methods yields the methods of all services of snakepit.v1.
func methods() iter.Seq[protoreflect.MethodDescriptor] {
	// Collect the services first, and read their methods later. The protobuf registry is locked during
	// RangeFilesByPackage, and the first access to a method reads the registry again.
	var services []protoreflect.ServiceDescriptor
	protoregistry.GlobalFiles.RangeFilesByPackage("snakepit.v1", func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			services = append(services, file.Services().Get(i))
		}
		return true
	})
	return func(yield func(protoreflect.MethodDescriptor) bool) {
		for _, service := range services {
			for i := range service.Methods().Len() {
				if !yield(service.Methods().Get(i)) {
					return
				}
			}
		}
	}
}
