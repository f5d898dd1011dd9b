package health

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"syscall"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/cluster/member"
	"datapunk/server/settings/guc"
)

// A node answers HTTP on the port of its clients, as Patroni does on its own, so that load balancers and probes find the
// leader. It tells nothing but its own role.

// roleStatus is the body of an answer.
type roleStatus struct {
	State         string `json:"state"`
	Role          string `json:"role,omitempty"`
	Quorum        bool   `json:"quorum_standby,omitempty"` // a follower that votes
	Standby       bool   `json:"-"`                        // it reads an archive, for itself or its cluster
	ServerVersion string `json:"server_version"`
}

// status tells what the node does now. A follower runs only while it is near a leader, and lags by no more than so many bytes, if
// that is given. Its lag is what it has to redo until it has all that the leader has.
func (n *Probes) status(lag string) roleStatus {
	h, m, s := roleStatus{State: "starting", ServerVersion: setting.ServerVersion}, n.Member(), n.Store()
	if n.Starting() != nil || s == nil {
		return h
	}
	h.ServerVersion = guc.Level(s.Configuration).Version()
	if s.Fence.Check(s.DB) != nil {
		h.State = "fenced"
		return h
	}
	ctx, cancel := context.WithTimeout(n.Living, time.Second)
	defer cancel()
	most, err := setting.Bytes(lag)
	bounded, behind := err == nil, false // Patroni too takes no notice of a lag that it cannot read
	if s.Standby.IsStandby() {
		status := s.Standby.Status()
		h.Role, h.Standby, err, behind = "replica", s.Standby.Replayer() != nil, nil, bounded && float64(status.PendingBytes()) > most
		if h.Quorum = !h.Standby && m != nil && m.Votes(); status.Failure != "" {
			h.State = "stopped"
			return h
		}
	} else if m == nil || m.State() == member.Leading {
		h.Role, err = "primary", s.Engine.VerifyLeadership(ctx)
	} else if h.Role, h.Quorum = "replica", m.Votes(); bounded {
		had, _ := s.Routed.Stream().Ends()
		err = m.Fresh(ctx, 0)
		has, _ := s.Routed.Stream().Ends()
		behind = float64(has)-float64(had) > most
	} else {
		err = m.Fresh(ctx, max(time.Duration(setting.MaxStaleness.In(s.Configuration))*time.Millisecond, 0))
	}
	if h.State = "running"; err != nil {
		h.State = "no leader"
	} else if behind {
		h.State = "behind"
	}
	return h
}

// ServeHTTP answers a health probe, and any request that no route takes.
func (n *Probes) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Connection", "close")
	switch strings.TrimSuffix(request.URL.Path, "/") {
	case "/livez":
		writeReasons(w, "live", n.notLive())
	case "/readyz":
		writeReasons(w, "ready", n.notReady(request.URL.Query().Get("lag")))
	default:
		n.serveRoleProbe(w, request)
	}
}

// serveRoleProbe answers Patroni's probes.
func (n *Probes) serveRoleProbe(w http.ResponseWriter, request *http.Request) {
	h, status := n.status(request.URL.Query().Get("lag")), http.StatusServiceUnavailable
	good := h.State == "running"
	switch strings.TrimSuffix(request.URL.Path, "/") {
	case "", "/primary", "/master", "/leader", "/read-write", "/read-only-sync":
		good = good && h.Role == "primary"
	case "/replica":
		good = good && h.Role == "replica"
	case "/quorum":
		good = good && h.Quorum
	case "/read-only-quorum":
		good = good && (h.Quorum || h.Role == "primary")
	case "/async", "/asynchronous":
		good = good && h.Role == "replica" && !h.Quorum
	case "/standby-leader", "/standby_leader":
		good = good && h.Standby
	case "/sync", "/synchronous": // no commit waits for one certain follower
		good = false
	case "/health", "/read-only", "/readiness":
	case "/liveness", "/patroni":
		good = true
	default:
		good, status = false, http.StatusNotFound
	}
	if good {
		status = http.StatusOK
	}
	if w.WriteHeader(status); request.Method != http.MethodOptions {
		_ = json.NewEncoder(w).Encode(h) // the client may be gone
	}
}

// /livez and /readyz need no login, so their reasons are fixed texts.

// probeMaxAge limits the disk checks that these requests cause.
const probeMaxAge = time.Second

// diskCheck is a cached result of checkDisk.
type diskCheck struct {
	at   time.Time
	full bool
	err  error
}

// checkDisk returns why the node cannot write, given the result of the disk probe.
func (s *Store) checkDisk(probed error) (full bool, err error) {
	err = cmp.Or(probed, s.DB.Room(probeWriteBytes))
	return errors.Is(err, syscall.ENOSPC) || pgerr.Is(err, pgerr.DiskFull), err
}

// diskReason returns what is wrong with the disk without waiting for it, or "".
func (n *Probes) diskReason() string {
	s, last := n.Store(), n.diskChecked.Load()
	if s == nil {
		return ""
	}
	if last == nil || n.Clock.Now().Sub(last.at) > probeMaxAge/10 {
		_, probed := n.Disk.poll(probeMaxAge)
		last = &diskCheck{at: n.Clock.Now()}
		last.full, last.err = s.checkDisk(probed)
		n.diskChecked.Store(last)
	}
	switch {
	case last.full:
		return "the disk is full"
	case errors.Is(last.err, errDiskStalled):
		return diskStalledReason
	case last.err != nil:
		return "the disk fails"
	}
	return ""
}

const diskStalledReason = "the disk is stalled"

// notLive returns the reasons for replacing the process. Recovery, a full disk and a lost quorum are none, since that would not help.
func (n *Probes) notLive() []string {
	if n.diskReason() == diskStalledReason {
		return []string{diskStalledReason}
	}
	return nil
}

// notReady returns the reasons for sending clients elsewhere.
func (n *Probes) notReady(lag string) (reasons []string) {
	switch state := n.status(lag).State; {
	case n.Living.Err() != nil:
		reasons = append(reasons, "the node is shutting down")
	case n.Starting() != nil:
		reasons = append(reasons, "the node is starting")
	case state == "fenced":
		reasons = append(reasons, "the node is fenced")
	case state == "stopped":
		reasons = append(reasons, "the standby cannot follow its archive")
	case state == "behind":
		reasons = append(reasons, "the node lags behind the leader")
	case state != "running":
		reasons = append(reasons, "the node has no leader, or has not caught up with it")
	}
	if reason := n.diskReason(); reason != "" {
		reasons = append(reasons, reason)
	}
	return reasons
}

// writeReasons answers a probe, which succeeds if there are no reasons.
func writeReasons(w http.ResponseWriter, field string, reasons []string) {
	if w.Header().Set("Cache-Control", "no-store"); len(reasons) > 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_ = json.NewEncoder(w).Encode(map[string]any{field: len(reasons) == 0, "reasons": append([]string{}, reasons...)}) // the client may be gone
}

// probeWriteBytes is the size of a write that the store refuses when its disk is nearly full.
const probeWriteBytes = 1 << 20
