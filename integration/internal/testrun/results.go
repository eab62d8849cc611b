package main

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// outcome is how a test ended. The values are the actions of `go test -json`.
type outcome string

const (
	passed  outcome = "pass"
	failed  outcome = "fail"
	skipped outcome = "skip"
)

// result is the end of one test.
type result struct {
	Step    string
	Package string // a folder of the module, or a module of Python's tests
	Test    string // empty: the package failed outside its tests
	Outcome outcome
	Seconds float64
	Reason  string `json:",omitempty"` // of a skip
}

func (r result) String() string {
	if r.Test == "" {
		return fmt.Sprintf("%s: %s, outside its tests", r.Step, r.Package)
	}
	return fmt.Sprintf("%s: %s %s", r.Step, r.Package, r.Test)
}

// stepRun is the end of one target of make.
type stepRun struct {
	name    string
	seconds int
	failed  bool
}

// keepResults writes the results into the folder that TEST_RESULTS names, if it names one.
func keepResults(name string, results []result) error {
	folder := os.Getenv(resultsVariable)
	if folder == "" {
		return nil
	}
	text, err := json.MarshalIndent(results, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, name+".json"), text, 0o600)
}

// readResults reads the results of all steps in a folder.
func readResults(folder string) ([]result, error) {
	files, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	var all []result
	for _, file := range files {
		path := filepath.Join(folder, file.Name())
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		var some []result
		switch filepath.Ext(path) {
		case ".json":
			err = json.Unmarshal(text, &some)
		case ".xml":
			step, _, _ := strings.Cut(strings.TrimSuffix(file.Name(), ".xml"), "+")
			some, err = parseJUnit(step, text)
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		all = append(all, some...)
	}
	return all, nil
}

// junitCase is a test in pytest's report.
type junitCase struct {
	Module  string    `xml:"classname,attr"`
	Name    string    `xml:"name,attr"`
	Seconds float64   `xml:"time,attr"`
	Failure *struct{} `xml:"failure"`
	Error   *struct{} `xml:"error"`
	Skipped *struct {
		Message string `xml:"message,attr"`
	} `xml:"skipped"`
}

func parseJUnit(step string, text []byte) ([]result, error) {
	var report struct {
		Cases []junitCase `xml:"testsuite>testcase"`
	}
	if err := xml.Unmarshal(text, &report); err != nil { //nolint:gosec // pytest has written it in this run
		return nil, err
	}
	var all []result
	for _, c := range report.Cases {
		r := result{Step: step, Package: c.Module, Test: c.Name, Outcome: passed, Seconds: c.Seconds}
		if r.Package == "" { // pytest names a module that it skips, or can't import, as a test
			r.Package = "tests"
		}
		switch {
		case c.Failure != nil || c.Error != nil:
			r.Outcome = failed
		case c.Skipped != nil:
			r.Outcome, r.Reason = skipped, c.Skipped.Message
		}
		all = append(all, r)
	}
	return all, nil
}

// readStepRuns reads what .ci/steps has recorded.
func readStepRuns(folder string) ([]stepRun, error) {
	path := filepath.Join(folder, "steps.tsv")
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var all []stepRun
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) != 3 {
			return nil, fmt.Errorf("read %s: %q isn't a name, seconds and an exit status", path, line)
		}
		seconds, err := strconv.Atoi(fields[1])
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		all = append(all, stepRun{name: fields[0], seconds: seconds, failed: fields[2] != "0"})
	}
	return all, nil
}
