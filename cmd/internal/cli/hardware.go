package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/internal/hardware"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) hardwareCommand() *cobra.Command {
	var names []string
	cmd := p.command(&cobra.Command{
		Use:   "hardware [--select DEVICE,…]",
		Short: "Show CPU, memory and accelerators of this machine",
		Long: `Show the CPU, the memory and the accelerators of this machine, as nvidia-smi, rocm-smi and rocminfo
list them. This needs no running host.

--select takes a list of devices, and prints the first of them that this machine has. A device is
cpu, cuda, cuda:N, rocm, rocm:N, mps, or auto, which means the first accelerator or else the CPU.
The exit code is 1 if the machine has none of them.`,
		Example: `  snakepit hardware
  snakepit hardware --select cuda,mps,cpu
  snakepit hardware -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error { return p.hardware(ctx, names) })
	cmd.Flags().StringSliceVar(&names, "select", nil, "print the first of `DEVICE,…` that this machine has")
	complete(cmd, "select", cobra.FixedCompletions([]string{"auto", "cpu", "cuda", "rocm", "mps"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// hardwareView is what -o json shows.
type hardwareView struct {
	Accelerator string           `json:"accelerator" doc:"cuda, rocm, mps or cpu"`
	Identity    hardwareIdentity `json:"identity" doc:"the properties of this machine that decide which builds of a library run on it"`
	Selected    string           `json:"selected" doc:"the device that --select chose; empty without --select"`
	hardware.Hardware
}

type hardwareIdentity struct {
	ID string `json:"id" doc:"equal on machines that run the same builds"`
	hardware.Identity
}

func (p *program) hardware(ctx context.Context, names []string) error {
	if p.opts.host != "" {
		return output.Usagef("hardware can't take --host: it describes this machine")
	}
	h, err := p.detect(ctx)
	if err != nil {
		return asCancelled(ctx, err)
	}
	selected := ""
	if len(names) > 0 {
		if selected, err = h.SelectWithFallback(names...); err != nil {
			return asNoDevice(err)
		}
	}
	switch {
	case p.json():
		id := h.Identity()
		h.CPU.Features = output.Filled(h.CPU.Features)
		h.Notes = output.Filled(h.Notes)
		return output.JSON(p.stdout, hardwareView{h.Accelerator(), hardwareIdentity{id.String(), id}, selected, h})
	case selected != "":
		_, err := fmt.Fprintln(p.stdout, selected)
		return err
	}
	return printHardware(p.stdout, h)
}

func asNoDevice(err error) error {
	if errors.Is(err, hardware.ErrUnknown) {
		return output.Usagef("--select: %w", err)
	}
	e := errdefs.New(errdefs.InvalidConfig, "%v", err)
	e.Hint = "`snakepit hardware` lists what there is"
	return e
}

func printHardware(w io.Writer, h hardware.Hardware) error {
	c := h.CPU
	rows := [][]string{
		{"platform", h.Platform},
		{"identity", h.Identity().String()},
		{"accelerator", h.Accelerator()},
		{"cpu", c.Model},
		{"cores", fmt.Sprintf("%d, with %d threads, of which %d can be used", c.Cores, c.Threads, c.Usable)},
		{"features", strings.Join(c.Features, " ")},
		{"memory", memoryText(c.MemoryTotal, c.MemoryAvailable)},
	}
	if h.CUDA != nil {
		rows = append(rows, []string{"cuda", versionsText(h.CUDA.Version, h.CUDA.Driver)})
	}
	if h.ROCm != nil {
		rows = append(rows, []string{"rocm", versionsText("", h.ROCm.Driver)})
	}
	for _, kind := range []string{hardware.KindCUDA, hardware.KindROCm, hardware.KindMPS} {
		for _, d := range h.Devices(kind) {
			rows = append(rows, []string{kind + ":" + strconv.Itoa(d.Index), deviceText(d)})
		}
	}
	for _, note := range h.Notes {
		rows = append(rows, []string{"note", note})
	}
	return output.Table(w, rows)
}

func memoryText(total, free uint64) string {
	if free == 0 {
		return output.Bytes(total)
	}
	return output.Bytes(total) + ", " + output.Bytes(free) + " free"
}

func versionsText(version, driver string) string {
	if driver == "" {
		return version
	}
	return strings.TrimSpace(version + " with driver " + driver)
}

func deviceText(d hardware.Device) string {
	parts := []string{d.Name}
	if d.MemoryTotal > 0 {
		parts = append(parts, memoryText(d.MemoryTotal, d.MemoryFree))
	}
	if d.UUID != "" {
		parts = append(parts, d.UUID)
	}
	return strings.Join(parts, ", ")
}
