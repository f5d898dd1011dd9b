package mongo_fdw

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readpref"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/wiremessage"

	"datapunk/feature/internal/connector"
)

// closeTimeout limits the wait for a server to release a client's cursors, which otherwise expire.
const closeTimeout = 200 * time.Millisecond

type client struct {
	*connector.Remote
	driver   *mongo.Client
	lifetime context.Context // never ends
}

func connect(ctx context.Context, r *connector.Remote) (*client, error) {
	server := r.Server.Options
	var hosts []string
	for _, host := range connector.List(connector.Text(server, "address")) {
		if connector.Addresses(host) != nil {
			host = net.JoinHostPort(host, strconv.Itoa(connector.Int(server, "port", 27017)))
		}
		if connector.Addresses(host) != nil || strings.ContainsAny(host, "/@") {
			return nil, connector.Invalid("option \"address\" must be a comma-separated list of HOST or HOST:PORT")
		}
		hosts = append(hosts, host)
	}
	if err := r.Call(ctx, func(ctx context.Context) error { return probe(ctx, r, hosts) }); err != nil {
		return nil, err
	}
	mode, _ := readpref.ModeFromString(cmp.Or(connector.Text(server, "read_preference"), "primary"))
	preference, _ := readpref.New(mode) // the mode is valid
	o := options.Client().SetHosts(hosts).SetDialer(r).SetAppName("datapunk").SetReadPreference(preference).
		SetConnectTimeout(r.Timeout).SetServerSelectionTimeout(r.Timeout).SetServerMonitoringMode(options.ServerMonitoringModePoll)
	if name := connector.Text(server, "replica_set"); name != "" {
		o.SetReplicaSet(name)
	} else {
		o.SetDirect(len(hosts) == 1 && connector.Text(server, "read_preference") == "")
	}
	if source := connector.Text(server, "authentication_database"); source == "$external" && r.Password == "" {
		o.SetAuth(options.Credential{AuthMechanism: "MONGODB-X509", Username: r.Username})
	} else if r.Username != "" {
		o.SetAuth(options.Credential{Username: r.Username, Password: r.Password, AuthSource: source})
	}
	driver, err := mongo.Connect(o)
	return &client{r, driver, context.WithoutCancel(ctx)}, r.Error(ctx, err)
}

// probe checks that some host answers. The driver would report a refusal or a bad certificate only as a timeout.
func probe(ctx context.Context, r *connector.Remote, hosts []string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var group sync.WaitGroup
	failures := make([]error, len(hosts))
	for i, host := range hosts {
		group.Go(func() {
			if failures[i] = ping(ctx, r, host); failures[i] == nil {
				cancel()
			}
		})
	}
	if group.Wait(); slices.Contains(failures, nil) {
		return nil
	}
	return failures[0]
}

// ping waits for any answer to a command, since a server rejects a client's certificate only after the handshake.
func ping(ctx context.Context, r *connector.Remote, host string) error {
	conn, err := r.DialContext(ctx, "tcp", host)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	start, message := wiremessage.AppendHeaderStart(nil, 1, 0, wiremessage.OpMsg)
	message = wiremessage.AppendMsgSectionType(wiremessage.AppendMsgFlags(message, 0), wiremessage.SingleDocument)
	message = append(message, bsoncore.NewDocumentBuilder().AppendInt32("ping", 1).AppendString("$db", "admin").Build()...)
	if _, err = conn.Write(bsoncore.UpdateLength(message, start, int32(len(message)))); err == nil {
		_, err = conn.Read(make([]byte, 1024))
	}
	if err != nil {
		return cmp.Or(ctx.Err(), fmt.Errorf("the server closed the connection; it may require TLS or a client certificate: %w", err))
	}
	return nil
}

// release calls one of the driver's closing functions.
func (c *client) release(fn func(context.Context) error) {
	ctx, cancel := context.WithTimeout(c.lifetime, closeTimeout)
	defer cancel()
	_ = fn(ctx)
}

func (c *client) Close() { c.release(c.driver.Disconnect) }
