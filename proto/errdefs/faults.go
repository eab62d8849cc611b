package errdefs

import (
	"strings"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The bounds of a list of faults on the wire.
const (
	maxFaults    = 50
	maxFaultText = 1 << 10
)

// Faults lists what is wrong with a call's arguments.
type Faults struct {
	List []Fault // at most 50; the first is the one that the error's message names
	More bool    // the arguments may have further faults
}

// Fault is one argument, or one part of an argument, that doesn't fit.
type Fault struct {
	Path   string `json:"path" doc:"the value that is wrong, as $.name"`
	Detail string `json:"detail" doc:"what is wrong with it"`
}

// FaultsOf lists the faults of the arguments that err is about. If its sender has named only one
// path, the list has that one. It's empty for errors that aren't about arguments.
func FaultsOf(err error) Faults {
	switch e := Of(err); {
	case e == nil:
		return Faults{}
	case e.Faults != nil:
		return *e.Faults
	case e.Reason == InvalidArguments && e.Path != "":
		return Faults{List: []Fault{{Path: e.Path, Detail: e.Message}}}
	}
	return Faults{}
}

// beyond words the faults that a message doesn't name, as the continuation of that message.
func (f *Faults) beyond(message string) string {
	if f == nil {
		return ""
	}
	var b strings.Builder
	for i, fault := range f.List {
		if i > 0 || !strings.Contains(message, fault.Detail) {
			b.WriteString("; " + fault.Path + ": " + fault.Detail)
		}
	}
	if f.More {
		b.WriteString("; there may be more faults")
	}
	return b.String()
}

func (f *Faults) addTo(out *snakepitv1.Error) {
	if f == nil {
		return
	}
	for _, fault := range f.List[:min(len(f.List), maxFaults)] {
		out.Faults = append(out.Faults, &snakepitv1.Fault{Path: fault.Path, Detail: fault.Detail})
	}
	out.MoreFaults = f.More || len(f.List) > maxFaults
}

func faultsIn(in *snakepitv1.Error) *Faults {
	all := in.GetFaults()
	if len(all) == 0 && !in.GetMoreFaults() {
		return nil
	}
	f := &Faults{More: in.GetMoreFaults() || len(all) > maxFaults}
	for _, fault := range all[:min(len(all), maxFaults)] {
		f.List = append(f.List, Fault{Path: cutEnd(fault.GetPath(), maxFaultText), Detail: cutEnd(fault.GetDetail(), maxFaultText)})
	}
	return f
}

// cutFaults keeps the first faults that have at most size bytes together.
func cutFaults(p *snakepitv1.Error, size int) {
	for i, fault := range p.GetFaults() {
		size -= len(fault.GetPath()) + len(fault.GetDetail())
		if size < 0 {
			p.Faults, p.MoreFaults = p.GetFaults()[:i], true
			return
		}
	}
}
