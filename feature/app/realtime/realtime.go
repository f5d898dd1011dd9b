// Package realtime serves Supabase Realtime's protocol at /realtime/v1: table changes, broadcast and presence.
//
// A database with subscribers has one feed, whose readers post its commits to the sockets' mailboxes. Each socket's worker
// filters them in a session of its own role, and writes to its client.
//
// Invariants:
//
//	R1  A row version reaches a client only as the result of a query of that client's role (ext.Input.Table).
//	R2  Posting a message never waits: a socket whose mailbox is full is closed. Changes stay in the slot until there is room.
//	R3  A feed, with its temporary slot, ends with its last subscriber. If it fails, it closes their sockets.
//	R4  The store keeps the snapshot before each change until all subscribers have judged it.
package realtime

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/types"
)

const (
	extension     = "realtime"
	publication   = "supabase_realtime"
	socketSetting = "datapunk.realtime_max_sockets"
	rateSetting   = "datapunk.realtime_rate_limit"

	maxChannels = 100 // of a socket
	maxBindings = 20  // of a channel
	maxName     = 255 // bytes of a topic, event or presence key
	maxMessage  = 256 << 10
	maxJoin     = 32 << 10
	maxPresence = 4 << 10

	// timeout bounds the queries for one join or batch.
	timeout = 10 * time.Second
	// silenceTimeout allows for browsers, which send the heartbeats of a hidden page once a minute.
	silenceTimeout = 90 * time.Second
)

func init() {
	ext.Register(ext.Extension{Name: extension, Start: start, Metrics: metrics,
		Routes: api.Service{Name: "realtime", Root: "/realtime/v1", Serve: serve}.Routes(),
		Settings: []ext.Setting{
			{Name: socketSetting, Kind: "integer", Default: "-1", Min: -1, Max: 1e9, Context: "sighup",
				About: "Sets the maximum number of Realtime's WebSockets; -1 leaves it to the memory budget."},
			{Name: rateSetting, Kind: "integer", Default: "100", Min: 1, Max: 1e6, Context: "sighup", About: "Sets how many messages a WebSocket client may send per second."},
		}})
}

// hub is the extension's state on a node.
type hub struct {
	host    ext.Host
	queries lanes // leave half of the API's sessions to requests
	backlog backlog
	serial  atomic.Int64   // for the IDs of bindings and presences
	running sync.WaitGroup // the feeds

	sockets, channels, sent, slow, lagging atomic.Int64

	mu       sync.Mutex
	closed   bool
	topics   map[topicKey]members
	feeds    map[types.OID]*feed
	watched  map[*socket]bool
	watching bool // checkSockets is scheduled or running
}

func start(host ext.Host) (any, error) {
	h := &hub{host: host, topics: map[topicKey]members{}, feeds: map[types.OID]*feed{}, watched: map[*socket]bool{}}
	h.backlog.memory, h.backlog.holders = api.Buffers(host), map[content]int{}
	h.queries = newLanes(max(1, h.setting("datapunk.api_pool_size")/4))
	return h, nil
}

// Close waits for the feeds, whose sessions have ended by now.
func (h *hub) Close() error {
	h.mu.Lock()
	for _, f := range h.feeds {
		f.retire()
	}
	h.closed = true
	h.mu.Unlock()
	h.running.Wait()
	return nil
}

// newRef includes the time, since clients remember the references of an earlier leader.
func (h *hub) newRef() string { return fmt.Sprintf("%x-%x", h.host.Now().UnixMicro(), h.serial.Add(1)) }

func hubOf(host ext.Host) *hub {
	h, _ := host.State(extension) // start cannot fail
	return h.(*hub)
}

func (h *hub) setting(name string) int {
	n, _ := strconv.Atoi(h.host.Setting(name)) // the server has validated it
	return n
}

func serve(w http.ResponseWriter, r *api.Request) error {
	if r.Path == "/websocket" {
		return hubOf(r.Host).serveSocket(w, r)
	}
	if rest, found := strings.CutPrefix(r.Path, "/api/broadcast"); found && r.HTTP.Method == http.MethodPost {
		return hubOf(r.Host).serveBroadcast(w, r, rest)
	}
	return &api.Error{Status: http.StatusNotFound, Code: "PGRST125", Message: "Realtime serves GET /websocket and POST /api/broadcast"}
}

var metrics = []ext.MetricSet{{Name: "datapunk_realtime",
	Metrics: []ext.Metric{
		ext.Gauge.Named("sockets", "Open WebSockets."),
		ext.Gauge.Named("channels", "Channels that they have joined."),
		ext.Gauge.Named("lagging_channels", "Channels that have fallen behind the others, and are catching up."),
		ext.Counter.Named("messages_total", "Messages sent to clients."),
		ext.Counter.Named("slow_consumers_total", "Clients disconnected because they fell behind.")},
	Rows: func(s ext.Session) ([]ext.Row, error) {
		h := hubOf(s.Host())
		return []ext.Row{{h.sockets.Load(), h.channels.Load(), h.lagging.Load(), h.sent.Load(), h.slow.Load()}}, nil
	}}}
