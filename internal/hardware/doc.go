// Package hardware detects what a machine computes with: its CPU and the CPU's features, its
// memory, and the accelerators that their drivers' own programs list (nvidia-smi, rocm-smi, rocminfo). Detection starts
// with the first call of [Detector.Detect].
//
// # Concurrency
//
// A [Detector] is safe for concurrent use. Calls during the detection wait for the same
// result.
//
// # Errors
//
// Missing hardware is no error: a machine without accelerators has a CPU.
// [Detector.Detect] fails only with its context. [Hardware.Select] and
// [Hardware.SelectWithFallback] fail with [ErrNotAvailable] or [ErrUnknown].
package hardware
