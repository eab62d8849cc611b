// Package jobargs checks the arguments of a job against its tool's parameters, without decoding their values.
package jobargs
