package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/standby"
	"datapunk/server/config"
)

// Activation is for a node that a service manager or the shell starts on demand.
type Activation struct {
	// Sockets are listening sockets that replace Options.Listen and Options.Socket. The node uses duplicates of them.
	Sockets []*os.File
	// IdleExit is how long the node has to be without clients for Quiesce to succeed, or 0.
	IdleExit time.Duration
	// KeepArchive continues the directory's archive if no setting names one, since this start may lack the server's usual flags.
	KeepArchive bool
}

func errIdleMember() error {
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "a node with --idle-exit cannot be a member of a cluster")
}

func clustered(o config.Options) bool { return o.Join != "" || member.Is(o.Data) }

// inherit takes over the sockets, and writes their addresses to the options, which decide whether clients need passwords.
func (n *Node) inherit(o *config.Options) error {
	if len(n.activation.Sockets) == 0 {
		return nil
	}
	var hosts, directories []string
	var port string
	for _, file := range n.activation.Sockets {
		l, err := net.FileListener(file)
		if err != nil {
			return fmt.Errorf("could not use an inherited socket: %w", err)
		}
		n.listeners = append(n.listeners, l)
		if a, ok := l.Addr().(*net.TCPAddr); ok {
			hosts, port = append(hosts, a.IP.String()), cmp.Or(port, strconv.Itoa(a.Port))
		} else {
			directories = append(directories, filepath.Dir(l.Addr().String()))
		}
	}
	if o.Socket, o.Local = strings.Join(directories, ","), hosts == nil; !o.Local {
		o.Listen = net.JoinHostPort(strings.Join(hosts, ","), port)
	}
	return nil
}

// checkIdleExit refuses what an exit would break.
func (n *Node) checkIdleExit() error {
	switch http := setting.HTTP.In(n.configuration); {
	case n.activation.IdleExit == 0:
	case clustered(n.options):
		return errIdleMember()
	case standby.Is(n.options.Data):
		return errOnStandby("--idle-exit")
	case http != "" && http != "off" || setting.PublicListen.In(n.configuration) != "" || n.options.Settings["datapunk.nbd_listen"] != "":
		return errors.New("--idle-exit cannot be used with a separate HTTP or NBD address, whose clients would not start the node again")
	}
	return nil
}

// jobMargin is how soon a job must be due to count as running, so that none starts while the node stops.
const jobMargin = 5 * time.Second

// Quiesce reports whether the node has had no client for Activation.IdleExit and has no other work. It then accepts no more
// connections, and the caller has to Stop it. Later clients wait in the queues of inherited sockets for the next process.
//
// If only other work is in the way, obstacle describes it. Quiesce must not run concurrently with itself or Stop.
func (n *Node) Quiesce(ctx context.Context) (done bool, obstacle string) {
	s := n.service.Load()
	since, idle := n.idleSince()
	if s == nil || !idle || n.activation.IdleExit == 0 || n.clock.Now().Sub(since) < n.activation.IdleExit {
		return false, ""
	}
	if obstacle, err := s.pendingWork(ctx, since); err != nil {
		return false, err.Error()
	} else if obstacle != "" {
		return false, obstacle
	}
	n.setAcceptDeadline(time.Unix(1, 0))
	n.accepting.Wait() // every accepted connection is now tracked
	if latest, idle := n.idleSince(); idle && latest.Equal(since) {
		return true, ""
	}
	n.setAcceptDeadline(time.Time{})
	n.accept()
	return false, ""
}

// idleSince returns when the last connection ended, and whether none is open.
func (n *Node) idleSince() (time.Time, bool) {
	n.conns.Lock()
	defer n.conns.Unlock()
	return n.conns.ended, len(n.conns.of) == 0
}

func (n *Node) setAcceptDeadline(t time.Time) {
	for _, l := range n.listeners {
		_ = l.(interface{ SetDeadline(time.Time) error }).SetDeadline(t) // fails only if it is closed
	}
}

// pendingWork describes what a node without clients still has to do, or returns "". No client has committed after lastCommit.
func (s *service) pendingWork(ctx context.Context, lastCommit time.Time) (string, error) {
	if work, err := s.backgroundSessions(ctx); work != "" || err != nil {
		return work, err
	}
	jobs, err := s.extensions.Runner.Status(ctx, false)
	if err != nil {
		return "", err
	}
	for _, job := range jobs {
		if job.State == "running" || job.State == "retrying" || job.State == "scheduled" && job.Next.Sub(s.clock.Now()) < jobMargin {
			return fmt.Sprintf("job %q of %s is running or due", job.Name, job.Extension), nil
		}
		if job.Last.Ended.After(lastCommit) {
			lastCommit = job.Last.Ended
		}
	}
	if a := s.ownArchiveStatus(); a.State != "off" && (a.State != "archiving" || a.Through.Before(lastCommit)) {
		return "commits are not archived yet", nil
	}
	return "", nil
}

// backgroundSessions describes work that is neither a client's nor a job's, or returns "".
func (s *service) backgroundSessions(ctx context.Context) (work string, err error) {
	databases := monitor{s}.Databases()
	if len(databases) == 0 {
		return "", nil
	}
	conn, err := s.extensions.Connect(ext.Login{Database: databases[0], Application: "idle exit", Local: true})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	err = conn.Query(ctx, `SELECT CASE WHEN EXISTS (SELECT FROM pg_subscription WHERE subenabled) THEN 'a subscription is enabled'
		WHEN EXISTS (SELECT FROM pg_stat_progress_create_index) THEN 'an index is being built' END`, func(r ext.Row) error {
		work = r.Text(0)
		return nil
	})
	return work, err
}
