package node

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"datapunk/internal/knob"
	"datapunk/server/member"
	"datapunk/server/setting"
)

// A node answers HTTP on the port of its clients, as Patroni does on its own, so that load balancers and probes find the
// leader. It tells nothing but its own role.

// mostRequest is how long the head of a request may be.
const mostRequest = 16 << 10

// health is the body of an answer.
type health struct {
	State         string `json:"state"`
	Role          string `json:"role,omitempty"`
	ServerVersion string `json:"server_version"`
}

// health tells what the node does now. A follower runs only while it is near a leader.
func (n *Node) health() health {
	h, m, s := health{State: "starting", ServerVersion: setting.ServerVersion}, n.Member(), n.service.Load()
	if n.starting() != nil || s == nil {
		return h
	}
	ctx, cancel := context.WithTimeout(n.living, time.Second)
	defer cancel()
	var err error
	if m == nil || m.State() == member.Leading {
		h.Role, err = "primary", s.engine.Sure(ctx)
	} else {
		h.Role, err = "replica", m.Fresh(ctx, max(time.Duration(knob.MaxStaleness.In(n.configuration))*time.Millisecond, 0))
	}
	if h.State = "running"; err != nil {
		h.State = "no leader"
	}
	return h
}

// HTTP answers one request (pgwire.Backend).
func (n *Node) HTTP(conn net.Conn, in io.Reader) {
	request, err := http.ReadRequest(bufio.NewReader(io.LimitReader(in, mostRequest)))
	if err != nil {
		return
	}
	h, status := n.health(), http.StatusServiceUnavailable
	good := h.State == "running"
	switch strings.TrimSuffix(request.URL.Path, "/") {
	case "", "/primary", "/master", "/leader", "/read-write":
		good = good && h.Role == "primary"
	case "/replica":
		good = good && h.Role == "replica"
	case "/health", "/read-only", "/readiness":
	case "/liveness":
		good = true
	default:
		good, status = false, http.StatusNotFound
	}
	if good {
		status = http.StatusOK
	}
	body, _ := json.Marshal(h)
	if body = append(body, '\n'); request.Method == http.MethodOptions {
		body = nil
	}
	_ = conn.SetWriteDeadline(time.Now().Add(time.Second))
	_ = (&http.Response{StatusCode: status, ProtoMajor: 1, ProtoMinor: 1, Close: true, Request: request, Header: http.Header{"Content-Type": {"application/json"}},
		ContentLength: int64(len(body)), Body: io.NopCloser(bytes.NewReader(body))}).Write(conn)
}
