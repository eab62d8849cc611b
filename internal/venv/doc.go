// Package venv tells of Python environments what their files say: where the interpreter is,
// whether the SDK is installed, and whether pip may install there. An environment is a folder that venv, virtualenv, uv
// or conda made.
//
// The package starts no process, so that a host can ask it before each start of a worker.
package venv
