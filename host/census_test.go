package host_test

import (
	"container/list"
	"io/fs"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
)

// census has the size of each table, by the name of its type and field, and of each folder. A table is any map, slice,
// list or channel that the roots lead to, so a new one needs no line here.
type census map[string]int

// takeCensus reads the roots without their locks, once all goroutines of the bubble wait. No others may run.
func takeCensus(t *testing.T, dir string, roots ...any) census {
	t.Helper()
	synctest.Wait()
	w := censusWalk{sizes: census{"goroutines": runtime.NumGoroutine()}, seen: map[visited]bool{}}
	for _, root := range roots {
		w.visit("root", reflect.ValueOf(root))
	}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		file, err := e.Info()
		if err == nil {
			folder := filepath.Dir(strings.TrimPrefix(path, dir))
			w.sizes["files in "+folder]++
			w.sizes["bytes in "+folder] += int(file.Size())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return w.sizes
}

type censusWalk struct {
	sizes census
	seen  map[visited]bool
}

type visited struct {
	at uintptr
	as reflect.Type
}

func (w censusWalk) visit(name string, v reflect.Value) {
	switch v.Kind() { //nolint:exhaustive // the other kinds hold no table
	case reflect.Pointer:
		if at := (visited{v.Pointer(), v.Type()}); !v.IsNil() && !w.seen[at] {
			w.seen[at] = true
			w.visit(name, v.Elem())
		}
	case reflect.Interface:
		w.visit(name, v.Elem())
	case reflect.Struct:
		w.visitStruct(name, v)
	case reflect.Map:
		w.sizes[name] += v.Len()
		for key, value := range v.Seq2() {
			w.visit(name, key)
			w.visit(name, value)
		}
	case reflect.Slice:
		w.sizes[name] += v.Len()
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			w.visit(name, v.Index(i))
		}
	case reflect.Chan:
		w.sizes[name] += v.Len()
	}
}

func (w censusWalk) visitStruct(name string, v reflect.Value) {
	switch as := v.Type(); {
	case as == reflect.TypeFor[sync.Map]():
		for key, value := range (*sync.Map)(v.Addr().UnsafePointer()).Range {
			w.sizes[name]++
			w.visit(name, reflect.ValueOf(key))
			w.visit(name, reflect.ValueOf(value))
		}
	case as == reflect.TypeFor[list.List]():
		w.sizes[name] += int(v.FieldByName("len").Int())
	case as.PkgPath() == "sync/atomic" && strings.HasPrefix(as.Name(), "Pointer["):
		target := as.Field(0).Type.Elem().Elem() // That field is a [0]*T.
		w.visit(name, reflect.NewAt(target, v.FieldByName("v").UnsafePointer()))
	case as.PkgPath() == "" || strings.Contains(as.PkgPath(), "snakepit") && !strings.HasSuffix(as.PkgPath(), "test"):
		owner, _, _ := strings.Cut(as.String(), "[")
		for i := range as.NumField() {
			w.visit(owner+"."+as.Field(i).Name, v.Field(i))
		}
	}
}
