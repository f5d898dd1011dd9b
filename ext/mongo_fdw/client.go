package mongo_fdw

import (
	"cmp"
	"context"
	"net"
	"strconv"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readpref"

	"datapunk/ext/connector"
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
	if err := probe(ctx, r, hosts); err != nil {
		return nil, r.Error(ctx, err)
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
	if r.Username != "" {
		o.SetAuth(options.Credential{Username: r.Username, Password: r.Password, AuthSource: connector.Text(server, "authentication_database")})
	}
	driver, err := mongo.Connect(o)
	return &client{r, driver, context.WithoutCancel(ctx)}, r.Error(ctx, err)
}

// probe checks that a host accepts connections. The driver would report a refusal or a bad certificate only as a timeout.
func probe(ctx context.Context, r *connector.Remote, hosts []string) (failure error) {
	for _, host := range hosts {
		conn, err := r.DialContext(ctx, "tcp", host)
		if failure = err; err == nil {
			return conn.Close()
		}
	}
	return failure
}

// release calls one of the driver's closing functions.
func (c *client) release(fn func(context.Context) error) {
	ctx, cancel := context.WithTimeout(c.lifetime, closeTimeout)
	defer cancel()
	_ = fn(ctx)
}

func (c *client) Close() { c.release(c.driver.Disconnect) }
