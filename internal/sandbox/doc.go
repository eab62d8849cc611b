// Package sandbox has the policy that a host gives the workers of a pool with a sandbox. proto/SANDBOX.md is the
// contract with the SDK, which applies it.
package sandbox
