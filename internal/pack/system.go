package pack

import (
	"bytes"
	"debug/elf"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// ThisPlatform is the value of Manifest.Platform on this machine.
const ThisPlatform = runtime.GOOS + "/" + runtime.GOARCH

// CheckMachine refuses a pack for another platform or another C library.
func (f *File) CheckMachine() error {
	const hint = "run it on a system that fits, or pack the adapter on a system like this one"
	if f.Platform != ThisPlatform {
		return Refusef(hint, "%s is for %s, and this machine is %s", f.name, f.Platform, ThisPlatform)
	}
	loader, err := filepath.EvalSymlinks(f.Loader)
	if err != nil {
		return Refusef(hint, "%s needs the C library %s, and this machine lacks its loader %s", f.name, f.CLibrary(), f.Loader)
	}
	have := glibcVersions(filepath.Join(filepath.Dir(loader), "libc.so.6"))
	if len(have) > 0 && glibcMinor(NewestGlibc(have)) < glibcMinor(f.Glibc) {
		return Refusef(hint, "%s needs the C library %s, and this machine has %s", f.name, f.CLibrary(), NewestGlibc(have))
	}
	return nil
}

// CLibrary names the C library that the pack needs.
func (m Manifest) CLibrary() string {
	if m.Glibc == "" {
		return "musl"
	}
	return "glibc " + m.Glibc + " or newer"
}

// glibcVersions lists the versions of symbols that a library defines. It's empty if the file can't be read.
func glibcVersions(library string) (names []string) {
	file, err := elf.Open(library)
	if err != nil {
		return nil
	}
	defer func() { _ = file.Close() }() // it was only read
	versions, _ := file.DynamicVersions()
	for _, v := range versions {
		names = append(names, v.Name)
	}
	return names
}

// NewestGlibc returns the newest version of glibc among the versions of symbols, such as 2.28 for GLIBC_2.28.
func NewestGlibc(names []string) (newest string) {
	for _, name := range names {
		if version, ok := strings.CutPrefix(name, "GLIBC_"); ok && glibcMinor(version) > glibcMinor(newest) {
			newest = version
		}
	}
	return newest
}

// glibcMinor returns 28 for 2.28, and 0 for a text that is no version.
func glibcMinor(version string) int {
	minor, _, _ := strings.Cut(strings.TrimPrefix(version, "2."), ".")
	n, _ := strconv.Atoi(minor)
	return n
}

// MissingLibraries returns the libraries that are neither in the loader's cache nor in a folder that it searches.
func MissingLibraries(names []string) []string {
	folders := LibraryFolders()
	cache, _ := os.ReadFile("/etc/ld.so.cache") // many images have none
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		has := func(folder string) bool { return exists(filepath.Join(folder, name)) }
		return slices.ContainsFunc(folders, has) || bytes.Contains(cache, []byte("/"+name+"\x00"))
	})
}

// LibraryFolders lists where the loaders of glibc and musl search.
func LibraryFolders() []string {
	folders := append(filepath.SplitList(os.Getenv("LD_LIBRARY_PATH")), "/lib", "/lib64", "/usr/lib", "/usr/lib64", "/usr/local/lib")
	for _, pattern := range []string{"/lib/*-linux-*", "/usr/lib/*-linux-*"} {
		found, _ := filepath.Glob(pattern) // the pattern is valid
		folders = append(folders, found...)
	}
	return folders
}

// SystemCertificates returns the file with the authorities that this machine trusts; empty: it has none.
func SystemCertificates() string {
	for _, file := range []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"} {
		if exists(file) {
			return file
		}
	}
	return ""
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
