package cli

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"datapunk/internal/platform"
	"datapunk/server/node"
)

// inheritedSockets returns the sockets that a service manager has passed (sd_listen_fds), and hides them from child processes.
func inheritedSockets() (sockets []*os.File, err error) {
	const first = 3
	if os.Getenv("LISTEN_PID") != strconv.Itoa(os.Getpid()) {
		return nil, nil
	}
	count, err := strconv.ParseUint(os.Getenv("LISTEN_FDS"), 10, 16)
	if err != nil {
		return nil, fmt.Errorf("LISTEN_FDS must be a number of sockets: %w", err)
	}
	for _, name := range []string{"LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES"} {
		os.Unsetenv(name)
	}
	for fd := first; fd < first+int(count); fd++ {
		socket, ok := platform.InheritedListener(fd)
		if !ok {
			return nil, fmt.Errorf("descriptor %d of LISTEN_FDS is not a listening socket: the socket unit needs ListenStream= and Accept=no", fd)
		}
		sockets = append(sockets, socket)
	}
	return sockets, nil
}

// minIdleExit leaves time to accept the client that has caused the start.
const minIdleExit = 50 * time.Millisecond

// idleWatch decides when --idle-exit ends the process.
type idleWatch struct {
	ticks    <-chan time.Time // nil without that flag
	obstacle string           // the last one that was logged
}

func newIdleWatch(after time.Duration) *idleWatch {
	if after == 0 {
		return &idleWatch{}
	}
	return &idleWatch{ticks: time.NewTicker(min(after/4, time.Second)).C}
}

// expired reports whether the node has to be stopped.
func (w *idleWatch) expired(ctx context.Context, n *node.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	done, obstacle := n.Quiesce(ctx)
	if done {
		fmt.Fprintln(os.Stderr, "datapunk: exiting because the node is idle")
	} else if obstacle != "" && obstacle != w.obstacle {
		w.obstacle = obstacle
		fmt.Fprintln(os.Stderr, "datapunk: no clients, but not exiting:", obstacle)
	}
	return done
}
