//go:build !linux

package mux

import "syscall"

func limitSilence(string, string, syscall.RawConn) error { return nil }
