package node

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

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
