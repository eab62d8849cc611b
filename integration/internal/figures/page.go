package main

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// writePage rewrites the tables of the chosen parts.
func writePage(path string, chosen []string, measured measurements) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	page := string(content)
	for _, p := range parts() {
		if !slices.Contains(chosen, p.name) {
			continue
		}
		if page, err = p.rewrite(page, measured, machine()); err != nil {
			return err
		}
	}
	return os.WriteFile(path, []byte(page), 0o600)
}

func machine() string {
	cpus, _ := os.ReadFile("/proc/cpuinfo") // without it the model is left out
	text := fmt.Sprintf("%d cores", runtime.NumCPU())
	if model := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(cpus); model != nil {
		text += " of an " + strings.NewReplacer("(R)", "", "(TM)", "").Replace(string(model[1]))
	}
	return text
}

// cutPart splits a page around the tables of a part. The marks stay in before and after.
func cutPart(page, name string) (before, tables, after string, found bool) {
	begin, end := "<!-- make bench PARTS="+name+" -->\n", "<!-- end -->"
	before, rest, _ := strings.Cut(page, begin)
	tables, after, found = strings.Cut(rest, end)
	return before + begin, tables, end + after, found
}

func (p part) rewrite(page string, measured measurements, machine string) (string, error) {
	before, old, after, found := cutPart(page, p.name)
	if !found {
		return "", fmt.Errorf("the page has no place for the part %s", p.name)
	}
	tables := []string{valueTables(p.name, measured), header("figure", "value")}
	for _, f := range p.figures {
		value, isMeasured := measured[f.name]
		switch {
		case f.what == "":
		case !isMeasured && measured.hasOtherSetUp(f):
			tables = append(tables, regexp.MustCompile(regexp.QuoteMeta("| "+f.what+" |")+".*\n").FindString(old))
		case !isMeasured:
			return "", fmt.Errorf("%s wasn't measured, so the page stays as it is", f.name)
		case !f.allows(value):
			return "", fmt.Errorf("%s is %.4g and should be %s, so the page stays as it is", f.name, value, f.bound())
		default:
			tables = append(tables, row(f.what, strings.TrimSpace(rounded(value)+" "+f.unit())))
		}
	}
	return fmt.Sprintf("%s%s\nFrom `make bench PARTS=%s`, on %s.\n\n%s", before, strings.Join(tables, ""), p.name, machine, after), nil
}

func (f figure) unit() string {
	return strings.TrimLeft(f.usual[strings.LastIndex(f.usual, " ")+1:], "0123456789.,")
}

// valueTables has the values behind a part's ratios.
func valueTables(part string, measured measurements) string {
	switch part {
	case "calls":
		return callTables(measured)
	case "jobs":
		return jobTables(measured)
	case "backlog":
		return backlogTable(measured)
	}
	return ""
}

// callTables has the times and rates behind the ratios. The names are those of integration/bench/workloads.go.
func callTables(measured measurements) string {
	times := matrix(measured, "seconds", "time of a call",
		[]string{"100 B", "10 KiB", "1 MiB", "16 MiB", "numpy 8 MiB", "1,000 chunks of 100 B"},
		[]string{"embedded", "embedded, in place", "client", "framed socket", "gRPC unary", "gRPC bidi", "ProcessPoolExecutor", "Ray"})
	rates := matrix(measured, "rate", "calls a second",
		[]string{"100 B, 64 callers", "100 B, 64 sessions", "writes of state, 64 sessions", "JSON, 32 connections"},
		[]string{"embedded", "client", "cluster", "HTTP", "framed socket", "gRPC bidi", "FastAPI", "Ray"})
	return times + rates
}

func matrix(measured measurements, quantity, title string, workloads, systems []string) string {
	rows := []string{header(append([]string{title}, systems...)...)}
	for _, workload := range workloads {
		cells := []string{workload}
		for _, system := range systems {
			value, isMeasured := measured[quantity+"/"+workload+"/"+system]
			switch {
			case !isMeasured:
				cells = append(cells, "")
			case quantity == "rate":
				cells = append(cells, rounded(value))
			case value < 1e-3:
				cells = append(cells, rounded(value*1e6)+" µs")
			default:
				cells = append(cells, rounded(value*1e3)+" ms")
			}
		}
		rows = append(rows, row(cells...))
	}
	return strings.Join(rows, "")
}

func header(titles ...string) string {
	return "\n" + row(titles...) + strings.Repeat("|---", len(titles)) + "|\n"
}

func row(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// rounded keeps two digits, since a third would be noise.
func rounded(value float64) string {
	short, _ := strconv.ParseFloat(fmt.Sprintf("%.2g", value), 64) // it reads what was just printed
	if short >= 1000 {
		return fmt.Sprintf("%d,%03d", int(short)/1000, int(short)%1000)
	}
	return strconv.FormatFloat(short, 'f', -1, 64)
}
