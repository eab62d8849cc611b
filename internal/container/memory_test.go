package container_test

import (
	"maps"
	"testing"
	"testing/fstest"

	"github.com/snakepit-go/snakepit/internal/container"
)

type files = map[string]string

const (
	top     = "sys/fs/cgroup/"
	mountV2 = "30 25 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n"
	mountV1 = "41 36 0:33 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n42 36 0:42 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n" +
		"40 36 0:36 /docker/1f /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
)

func with(base, more files) files {
	all := maps.Clone(base)
	maps.Copy(all, more)
	return all
}

func TestLimitAndRoomAreReadFromBothVersions(t *testing.T) {
	t.Parallel()
	pod := files{
		"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": mountV2, top + "memory.max": "9000\n", top + "memory.current": "8900\n",
		top + "memory.stat": "anon 900\nfile 7900\nshmem 900\nactive_file 3000\ninactive_file 4000\nslab_reclaimable 100\n",
	}
	docker := files{
		"proc/self/cgroup": "4:memory:/docker/1f/in\n1:cpu:/\n0::/\n", "proc/self/mountinfo": mountV1,
		top + "memory/in/memory.limit_in_bytes": "9223372036854771712\n", top + "memory/memory.limit_in_bytes": "9000\n",
		top + "memory/memory.stat": "active_anon 1\ntotal_swap 100\ntotal_active_anon 700\ntotal_inactive_anon 300\ntotal_inactive_file 8000\n",
	}
	swap := files{"proc/meminfo": "SwapTotal:   8 kB\nSwapFree:       2 kB\n"}
	for name, c := range map[string]struct {
		files       files
		limit, room int64
	}{
		"no cgroups":                    {},
		"no limit":                      {files: with(pod, files{top + "memory.max": "max\n"})},
		"outside of what is mounted":    {files: with(docker, files{"proc/self/cgroup": "4:memory:/docker/1f2\n"})},
		"outside of its namespace":      {files: with(pod, files{"proc/self/cgroup": "0::/../other\n"})},
		"caches are room, a tmpfs none": {pod, 9000, 7200},
		"an ancestor is fuller":         {with(pod, files{"proc/self/cgroup": "0::/a/b\n", top + "a/memory.max": "8000\n", top + "a/memory.current": "10\n"}), 8000, 7200},
		"all free swap":                 {with(pod, swap), 9000, 7200 + 2048},
		"swap within its limit":         {with(with(pod, swap), files{top + "memory.swap.max": "500\n", top + "memory.swap.current": "200\n"}), 9000, 7500},
		"v1":                            {docker, 9000, 8000},
		"v1 with swap":                  {with(with(docker, swap), files{top + "memory/memory.memsw.limit_in_bytes": "9500\n"}), 9000, 8400},
	} {
		root := fstest.MapFS{}
		for path, text := range c.files {
			root[path] = &fstest.MapFile{Data: []byte(text)}
		}
		m := container.FindMemory(root)
		if m.Limit() != c.limit || m.Fullest().Room != c.room {
			t.Errorf("%s: the limit is %d, and the fullest cgroup %+v", name, m.Limit(), m.Fullest())
		}
	}
}

func TestMemoryIsShortBelowAQuarterOfTheMachineOrTheCgroup(t *testing.T) {
	t.Parallel()
	pod := files{
		"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": mountV2, top + "memory.max": "1000\n", top + "memory.current": "700\n",
		"proc/meminfo": "MemTotal:  1000 kB\nMemAvailable:   300 kB\n",
	}
	for _, c := range []struct {
		have files
		want bool
	}{
		{nil, false},
		{pod, false},
		{with(pod, files{top + "memory.current": "800\n"}), true},
		{files{"proc/meminfo": "MemTotal:  1000 kB\nMemAvailable:   200 kB\n"}, true},
	} {
		root := fstest.MapFS{}
		for name, text := range c.have {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := container.FindMemory(root).IsShort(); got != c.want {
			t.Errorf("%v: %t", c.have, got)
		}
	}
}
