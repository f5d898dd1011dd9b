package node

import (
	"io/fs"
	"syscall"
	"testing"
	"testing/fstest"

	"datapunk/internal/testsize"
	"datapunk/server/config"
)

func TestFollowsControlGroup(t *testing.T) {
	testsize.Slow(t)
	n, err := Start(t.Context(), config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Stop()
	s := n.service.Load()
	s.endWork() // it would read the real machine
	for _, c := range []struct {
		files map[string]string
		cores int
		bytes int64
	}{
		{map[string]string{"db/cpu.max": "250000 100000", "db/memory.max": "2147483648"}, 3, 1 << 30},
		{map[string]string{"db/cpu.max": "max 100000", "db/memory.max": "max"}, 9, 8 << 30},
		{map[string]string{"cpu/cpu.cfs_quota_us": "50000", "cpu/cpu.cfs_period_us": "100000"}, 1, 8 << 30},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte("1:cpu,cpuacct:/db\n0::/db\n")}, "proc/meminfo": {Data: []byte("MemTotal: 16777216 kB")},
			"proc/self/status": {Data: []byte("Cpus_allowed_list:\t0,8-63\n")}, "sys/devices/system/cpu/online": {Data: []byte("0-15\n")}}
		for name, text := range c.files {
			root["sys/fs/cgroup/"+name] = &fstest.MapFile{Data: []byte(text)}
		}
		s.resize(root)
		if m := n.budget(); n.Cores() != c.cores || m.All != c.bytes || n.Memory().Limit() != m.Statements || len(n.Resized()) != 1 {
			t.Fatalf("%v: %d cores, %d bytes, %d for statements, %d signals", c.files, n.Cores(), m.All, n.Memory().Limit(), len(n.Resized()))
		}
		<-n.Resized()
		if s.resize(exhaustedFS{}); n.Cores() != c.cores || n.budget().All != c.bytes {
			t.Fatalf("%v: %d cores and %d bytes without file descriptors", c.files, n.Cores(), n.budget().All)
		}
	}
}

type exhaustedFS struct{}

func (exhaustedFS) Open(string) (fs.File, error) { return nil, syscall.EMFILE }
