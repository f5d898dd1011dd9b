package session

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/stats"
)

// A session tells the log of its own accord what made a statement slow: waits for locks, and temporary files.

// waited hears of waits that last (log_lock_waits).
func (s *Session) waited(w kv.LongWait) {
	if !s.current().logging.lockWaits {
		return
	}
	pids, holder := stats.PIDs(s.engine.backends()), kv.SessionID(0)
	if len(w.Holders) > 0 {
		holder = w.Holders[0]
	}
	verb := map[kv.WaitStage]string{kv.StillWaiting: "still waiting for", kv.Acquired: "acquired", kv.Deadlocked: "detected deadlock while waiting for"}[w.Stage]
	e := &pgerr.Error{Severity: "LOG", Message: fmt.Sprintf("process %d %s %s after %.3f ms", s.pid, verb, awaited(w.Lock, w.Holder, pids[holder]), float64(w.Took.Microseconds())/1000)}
	if w.Stage != kv.Acquired {
		what := "Process"
		if len(w.Holders) != 1 {
			what = "Processes"
		}
		list := func(ids []kv.SessionID) string {
			var out []string
			for _, id := range ids {
				out = append(out, strconv.Itoa(int(pids[id])))
			}
			return strings.Join(out, ", ")
		}
		e.Detail = fmt.Sprintf("%s holding the lock: %s. Wait queue: %s.", what, list(w.Holders), list(w.Queue))
	}
	s.atLock = true
	s.notice(e)
	s.atLock = false
}

// removed hears of each temporary file that goes (log_temp_files). Any goroutine may call it.
func (s *Session) removed(path string, bytes int64) {
	s.tally.Temporary(bytes)
	if s.tempFilesFrom >= 0 && bytes >= s.tempFilesFrom {
		s.heard.add(&pgerr.Error{Severity: "LOG", Message: fmt.Sprintf("temporary file: path \"%s\", size %d", filepath.Base(filepath.Dir(path))+"/"+filepath.Base(path), bytes)})
	}
}
