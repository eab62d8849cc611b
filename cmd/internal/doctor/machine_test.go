//go:build unix

package doctor_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/doctor"
	"github.com/snakepit-go/snakepit/internal/hardware"
)

func TestHealthyMachineFailsNoCheckAndIsLeftAsItWas(t *testing.T) {
	t.Parallel()
	d := withoutPools(t)
	all := run(t, d, nil)
	for _, check := range []string{"sockets", "data directory", "disk", "limits", "clock", "gpus"} {
		all.want(t, check, doctor.OK, "")
	}
	if left, err := os.ReadDir(d.DataDir); err != nil || len(left) > 0 {
		t.Errorf("the data directory has %v, %v", left, err)
	}
}

func TestEachFaultOfTheMachineIsNamed(t *testing.T) {
	t.Parallel()
	long := "/" + strings.Repeat("x", 200)
	for _, c := range []struct {
		check  string
		status doctor.Status
		text   string
		change func(*doctor.Doctor)
	}{
		{"sockets", doctor.Failed, "XDG_RUNTIME_DIR", func(d *doctor.Doctor) { d.RunBase = long }},
		{"sockets", doctor.Failed, "the knob socket", func(d *doctor.Doctor) { d.Config.Socket = long }},
		{"data directory", doctor.Failed, "--data-dir", func(d *doctor.Doctor) { d.Writable = false }},
		{"disk", doctor.Failed, "make room", func(d *doctor.Doctor) { d.Disk.Free = 16<<20 - 1 }},
		{"disk", doctor.Warning, "make room", func(d *doctor.Doctor) { d.Disk.Free = 16 << 20 }},
		{"disk", doctor.Warning, "make room", func(d *doctor.Doctor) { d.Disk.Free = 1<<30 - 1 }},
		{"disk", doctor.OK, "free", func(d *doctor.Doctor) { d.Disk.Free = 1 << 30 }},
		{"disk", doctor.Warning, "can't be read", func(d *doctor.Doctor) { d.Disk.Size = 0 }},
		{"limits", doctor.Failed, "too few", func(d *doctor.Doctor) { d.OpenFiles = errors.New("too few files") }},
		{"clock", doctor.Failed, "before", func(d *doctor.Doctor) { d.Now = time.Unix(0, 0) }},
	} {
		d := withoutPools(t)
		c.change(&d)
		run(t, d, nil).want(t, c.check, c.status, c.text)
	}
}

func TestClockMayBeAnHourBehindTheLedger(t *testing.T) {
	t.Parallel()
	for ahead, status := range map[time.Duration]doctor.Status{59 * time.Minute: doctor.OK, 61 * time.Minute: doctor.Failed} {
		d := withoutPools(t)
		if err := os.Chtimes(writeFile(t, d.DataDir, "ledger.db", ""), d.Now, d.Now.Add(ahead)); err != nil {
			t.Fatal(err)
		}
		run(t, d, nil).want(t, "clock", status, "")
	}
}

func TestEachWorkerOfAPoolNeedsItsGPUs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		gpus    float64
		listed  int    // by nvidia-smi
		visible string // in the pool's environment
		status  doctor.Status
		text    string
	}{
		{2, 5, "0,1,2,3,4,5", doctor.Failed, "5 found, 6 needed"},
		{2, 6, "0,1,2,3,4,5", doctor.OK, "6 found, 6 needed"},
		{1, 0, "0,1,2", doctor.OK, "3 found, 3 needed"},
		{1, 6, "0,1", doctor.Failed, "2 found, 3 needed"},
		{0.33, 1, "0", doctor.OK, "1 found, 0.99 needed"},
		{0.6, 2, "0,1", doctor.Failed, "2 found, 1.8 needed, and not all workers of pool default fit"},
	} {
		d := examine(t, "typed", "pool_size=3")
		d.Pools[0].Settings.GPUsPerWorker = c.gpus
		d.Pools[0].Settings.Env = map[string]string{"CUDA_VISIBLE_DEVICES": c.visible}
		d.Pools[0].Environment.Python = filepath.Join(d.DataDir, "absent") // so that no worker is tried
		d.Hardware = func(context.Context) (hardware.Hardware, error) {
			cuda := &hardware.CUDA{}
			for i := range c.listed {
				cuda.Devices = append(cuda.Devices, hardware.Device{Index: i})
			}
			return hardware.Hardware{CUDA: cuda}, nil
		}
		run(t, d, nil).want(t, "gpus", c.status, c.text)
	}
}

func TestOnlyFixMakesTheFolderOfSocketsPrivateAndOnlyIfOthersCouldNotWriteIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fix           bool
		before, after fs.FileMode
		status        doctor.Status
	}{
		{false, 0o755, 0o755, doctor.Failed},
		{true, 0o755, 0o700, doctor.OK},
		{true, 0o775, 0o775, doctor.Failed},
		{true, 0o757, 0o757, doctor.Failed},
	} {
		d := withoutPools(t)
		d.Fix, d.RunBase, d.RunError = c.fix, filepath.Join(os.Getenv("XDG_RUNTIME_DIR"), "open"), errors.New("others can open it")
		if err := errors.Join(os.MkdirAll(d.RunBase, 0o700), os.Chmod(d.RunBase, c.before)); err != nil {
			t.Fatal(err)
		}
		run(t, d, nil).want(t, "sockets", c.status, "")
		if stat, err := os.Stat(d.RunBase); err != nil || stat.Mode().Perm() != c.after {
			t.Errorf("%+v: got %v, %v", c, stat, err)
		}
	}
}
