package main

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"
)

// rewrite replaces the tables of a part in the page at path.
func rewrite(path, name, tables string) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, _, after, found := cutPart(string(page), name)
	if !found {
		return fmt.Errorf("%s has no place for the part %s", path, name)
	}
	return os.WriteFile(path, []byte(before+tables+after), 0o600)
}

// cutPart splits a page into the text before a part's tables, the tables, and the text after them. The HTML comments that
// mark the tables' start and end stay in the results before and after.
func cutPart(page, name string) (before, tables, after string, found bool) {
	begin, end := "<!-- make bench PARTS="+name+" -->\n", "<!-- end -->"
	before, rest, _ := strings.Cut(page, begin)
	tables, after, found = strings.Cut(rest, end)
	return before + begin, tables, end + after, found
}

func machine() string {
	cpus, _ := os.ReadFile("/proc/cpuinfo") // if the file can't be read, processor returns the architecture
	return fmt.Sprintf("%d cores (%s)", runtime.NumCPU(), processor(string(cpus)))
}

// processor returns the CPU's model name from the text of /proc/cpuinfo. On ARM that file has no name, so processor
// returns the numeric codes of the maker and the design instead.
func processor(cpuinfo string) string {
	field := func(name string) string {
		if found := regexp.MustCompile(`(?m)^` + name + `\s*: (.*)`).FindStringSubmatch(cpuinfo); found != nil {
			return strings.Join(strings.Fields(found[1]), " ")
		}
		return ""
	}
	if model := field("model name"); model != "" {
		return strings.NewReplacer("(R)", "", "(TM)", "").Replace(model)
	}
	if design := field("CPU part"); design != "" {
		return fmt.Sprintf("%s, implementer %s, part %s", runtime.GOARCH, field("CPU implementer"), design)
	}
	return runtime.GOARCH
}
