package node

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"datapunk/internal/setting"
	"datapunk/server/cluster/member"
	"datapunk/server/settings/guc"
)

// A node answers HTTP on the port of its clients, as Patroni does on its own, so that load balancers and probes find the
// leader. It tells nothing but its own role.

// health is the body of an answer.
type health struct {
	State         string `json:"state"`
	Role          string `json:"role,omitempty"`
	Quorum        bool   `json:"quorum_standby,omitempty"` // a follower that votes
	Standby       bool   `json:"-"`                        // it reads an archive, for itself or its cluster
	ServerVersion string `json:"server_version"`
}

// health tells what the node does now. A follower runs only while it is near a leader, and lags by no more than so many bytes, if
// that is given. Its lag is what it has to redo until it has all that the leader has.
func (n *Node) health(lag string) health {
	h, m, s := health{State: "starting", ServerVersion: setting.ServerVersion}, n.Member(), n.service.Load()
	if n.starting() != nil || s == nil {
		return h
	}
	h.ServerVersion = guc.Level(s.configuration).Version()
	if s.fenced() != nil {
		h.State = "fenced"
		return h
	}
	ctx, cancel := context.WithTimeout(n.living, time.Second)
	defer cancel()
	most, err := setting.Bytes(lag)
	bounded, behind := err == nil, false // Patroni too takes no notice of a lag that it cannot read
	if s.IsStandby() {
		status := s.standby.Status()
		h.Role, h.Standby, err, behind = "replica", s.standby.Replayer() != nil, nil, bounded && float64(pendingBytes(status)) > most
		if h.Quorum = !h.Standby && m != nil && m.Votes(); status.Failure != "" {
			h.State = "stopped"
			return h
		}
	} else if m == nil || m.State() == member.Leading {
		h.Role, err = "primary", s.engine.VerifyLeadership(ctx)
	} else if h.Role, h.Quorum = "replica", m.Votes(); bounded {
		had, _ := s.engine.DB.Stream().Ends()
		err = m.Fresh(ctx, 0)
		has, _ := s.engine.DB.Stream().Ends()
		behind = float64(has)-float64(had) > most
	} else {
		err = m.Fresh(ctx, max(time.Duration(setting.MaxStaleness.In(n.configuration))*time.Millisecond, 0))
	}
	if h.State = "running"; err != nil {
		h.State = "no leader"
	} else if behind {
		h.State = "behind"
	}
	return h
}

// serveProbe answers a health probe, and any request that no route takes.
func (n *Node) serveProbe(w http.ResponseWriter, request *http.Request) {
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
func (n *Node) serveRoleProbe(w http.ResponseWriter, request *http.Request) {
	h, status := n.health(request.URL.Query().Get("lag")), http.StatusServiceUnavailable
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
