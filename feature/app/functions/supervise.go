package functions

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"datapunk/feature/app/api"
	"datapunk/internal/platform"
)

const checkInterval = 50 * time.Millisecond

// supervise returns when the process has exited, or has to be stopped. The error is then nil if it has merely no more work.
func (w *worker) supervise(pid int, exited <-chan struct{}) (stop bool, err error) {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	var heartbeats, files int64
	var cpuAtHeartbeat time.Duration
	for round := 0; ; round++ {
		select {
		case <-exited:
			return false, nil
		case <-w.node.ctx.Done():
			return true, nil
		case <-ticker.C:
		}
		cpu, memory := platform.ChildUsage(pid)
		if n := w.heartbeats.Load(); n != heartbeats || !w.isReady() { // compiling the modules does not count
			heartbeats, cpuAtHeartbeat = n, cpu
		}
		if round%10 == 0 {
			files = sizeOf(w.dir.temporary())
		}
		switch {
		case memory+files > w.memory:
			return true, w.exceeded(memorySetting)
		case cpu-cpuAtHeartbeat > w.cpu:
			return true, w.exceeded(cpuSetting)
		case !w.node.isDone(w):
		case w.tasks.Load() > 0:
			return true, w.exceeded(timeoutSetting)
		case !w.isReady():
			return true, fmt.Errorf("the function has not called Deno.serve, and has no default export with a method fetch")
		default:
			return true, nil
		}
	}
}

func (w *worker) exceeded(setting string) error {
	w.node.kills.Add(1)
	return api.Errorf(statusWorkerLimit, "WORKER_LIMIT", "the function exceeded %s", setting)
}

// sizeOf counts at least a block for each file.
func sizeOf(dir string) (size int64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error { // files may vanish
		if err == nil {
			if info, err := d.Info(); err == nil {
				size += max(info.Size(), 4096)
			}
		}
		return nil
	})
	return size
}
