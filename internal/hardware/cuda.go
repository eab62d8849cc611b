package hardware

import (
	"context"
	"encoding/csv"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// cudaFields are what nvidia-smi is asked for. The version of CUDA isn't among its fields: a query
// for the version fails, and then there seem to be no devices at all.
const cudaFields = "index,name,uuid,memory.total,memory.free,driver_version"

const mebibyte = 1 << 20

// detectCUDA asks nvidia-smi, and the kernel's module if that fails: on a machine with many GPUs
// and no nvidia-persistenced the program may take longer than it's given. If nvidia-smi exists but
// fails, the second result is a note that says why.
//
// NVML's own library isn't used, because it needs cgo, and snakepit is built without cgo.
func detectCUDA(ctx context.Context) (*CUDA, string) {
	text, err := output(ctx, "nvidia-smi", "--query-gpu="+cudaFields, "--format=csv,noheader,nounits")
	if errors.Is(err, errMissing) {
		return nil, ""
	}
	if err != nil {
		return moduleDevices(driverFolder), strings.TrimSpace("nvidia-smi: " + err.Error() + " " + firstLine(text))
	}
	c := parseCUDA(text)
	if len(c.Devices) == 0 {
		return nil, "nvidia-smi lists no devices"
	}
	if list, err := output(ctx, "nvidia-smi", "-L"); err == nil {
		c.addMIG(list)
	}
	c.Version = cudaVersion(ctx)
	return c, ""
}

// addMIG reads the lines of nvidia-smi -L, in which the lines of a GPU's MIG instances follow the
// GPU's own line.
func (c *CUDA) addMIG(list string) {
	var of *Device
	for line := range strings.Lines(list) {
		_, uuid, _ := strings.Cut(line, "(UUID: ")
		uuid, _, named := strings.Cut(uuid, ")")
		switch {
		case !named:
		case strings.HasPrefix(uuid, "MIG-") && of != nil:
			of.MIG += UUIDs(uuid + " ")
		default:
			of = nil
			if i := slices.IndexFunc(c.Devices, func(d Device) bool { return d.UUID == uuid }); i >= 0 {
				of = &c.Devices[i]
			}
		}
	}
}

// driverFolder is where NVIDIA's kernel module says what it drives.
const driverFolder = "/proc/driver/nvidia/gpus"

// moduleDevices returns the GPUs that the kernel module lists, in the order of the PCI bus, as
// nvidia-smi numbers them. It returns nil if there are no GPUs. The module doesn't report their memory.
func moduleDevices(folder string) *CUDA {
	files, _ := filepath.Glob(filepath.Join(folder, "*", "information")) // the pattern is right
	c := &CUDA{}
	for i, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		d := Device{Index: i}
		for line := range strings.Lines(string(text)) {
			key, value, _ := strings.Cut(line, ":")
			switch strings.TrimSpace(key) {
			case "Model":
				d.Name = known(value)
			case "GPU UUID":
				d.UUID = known(value)
			}
		}
		c.Devices = append(c.Devices, d)
	}
	if len(c.Devices) == 0 {
		return nil
	}
	return c
}

// parseCUDA reads the lines of nvidia-smi. A field that a device doesn't report ([N/A]) is
// zero.
func parseCUDA(text string) *CUDA {
	r := csv.NewReader(strings.NewReader(text))
	r.FieldsPerRecord = -1 // any number
	r.TrimLeadingSpace = true
	r.LazyQuotes = true
	c := &CUDA{}
	for {
		row, err := r.Read()
		if err != nil {
			return c
		}
		if len(row) != strings.Count(cudaFields, ",")+1 {
			continue // the line is a message, not a device
		}
		index, err := strconv.Atoi(strings.TrimSpace(row[0]))
		if err != nil {
			continue
		}
		c.Driver = known(row[5])
		c.Devices = append(c.Devices, Device{
			Index: index, Name: known(row[1]), UUID: known(row[2]), MemoryTotal: mebibytes(row[3]), MemoryFree: mebibytes(row[4]),
		})
	}
}

// known returns a field's text, or "" if the text is nvidia-smi's placeholder for an unknown value.
func known(text string) string {
	text = strings.TrimSpace(text)
	if strings.HasPrefix(text, "[") || text == "N/A" {
		return ""
	}
	return text
}

func mebibytes(text string) uint64 {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 40)
	if err != nil {
		return 0
	}
	return n * mebibyte
}

// cudaVersion reads the version from the heading that nvidia-smi prints for people. If that fails, it
// asks nvcc, which a machine that compiles has as well.
func cudaVersion(ctx context.Context) string {
	for _, source := range []struct {
		program string
		args    []string
		version string
	}{
		{"nvidia-smi", nil, `CUDA Version:\s*([0-9]+(?:\.[0-9]+)*)`},
		{"nvcc", []string{"--version"}, `release ([0-9]+(?:\.[0-9]+)*)`},
	} {
		text, err := output(ctx, source.program, source.args...)
		if err != nil {
			continue
		}
		if m := regexp.MustCompile(source.version).FindStringSubmatch(text); m != nil {
			return m[1]
		}
	}
	return ""
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	const most = 200
	return strings.ToValidUTF8(line[:min(len(line), most)], "?")
}
