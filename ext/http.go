package ext

import (
	"context"
	"net/http"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ingest/format"
	"datapunk/types"
)

// Route is an endpoint of the node's HTTP server.
type Route struct {
	// Pattern is one of http.ServeMux, such as "GET /items/{id}".
	Pattern string
	// Serve answers a request, after the server has checked Host, Origin and the client's rate. The body's size is limited, and
	// the request's context has a deadline. conn is an ordinary session of the role that the request authenticated as, in the
	// database of the wildcard or query parameter "database"; the server closes it.
	//
	// If Serve returns an error before it has written anything, the server sends that as JSON with a fitting status. After that
	// the server breaks the connection, so that a partial answer cannot pass for a whole one.
	Serve func(w http.ResponseWriter, r *http.Request, conn *pgx.Conn) error
	// Public replaces Serve in a route that needs no login, or has its own. The checks, limits and errors are the same.
	Public func(w http.ResponseWriter, r *http.Request, gate Gate) error
	// Linkable lets a browser navigate to the route from another site. It is for pages that do nothing when they are opened.
	Linkable bool
	// CrossOrigin leaves the check of Origin to a Public route, which must not accept cookies or Basic authentication.
	CrossOrigin bool
	// OnLeader makes a follower forward the request to the leader, a WebSocket too.
	OnLeader bool
	// Application makes the public listener serve the route too. That origin may also have the application's front end, so a response
	// with content that users control needs "Content-Security-Policy: sandbox".
	Application bool
}

// Gate is the node as the request of a Public route sees it. The server implements it.
type Gate interface {
	// Host fails while the node's store is not open.
	Host() (Host, error)
	// Login opens a session under the rules of pg_hba.conf for the request's address. It may outlive the request, and the caller has to
	// close it. A refusal counts against the address's rate.
	Login(context.Context, Credentials) (*pgx.Conn, error)
	// Extend returns the request with another limit for its unread body, and with a timeout for each read and write instead of one for
	// the whole. It is for authenticated requests.
	Extend(maxBody int64) *http.Request
	// Spooler creates temporary files of at most limit bytes together, or without a limit of their own if that is negative.
	Spooler(limit int64) (format.Spooler, error)
	// SignOn returns the provider of the first rule of pg_hba.conf that has a client_id, or nil.
	SignOn() SignOn
	// Local returns the node's routes, for requests of a process that the node has started. They are exempt from the checks of
	// Host, Origin, TLS and rate, but not from authentication. The handler may outlive the request.
	Local() http.Handler
}

// SignOn is the authorization code flow of an OpenID Connect provider, which sends the browser back to the URL redirect.
type SignOn interface {
	// Begin returns where the browser goes, and a secret that it has to keep for Finish.
	Begin(ctx context.Context, redirect string) (url, verifier string, err error)
	// Finish returns credentials with an IDToken and the user's default role. Gate.Login decides whether they are accepted.
	Finish(ctx context.Context, redirect, verifier, state, code string) (Credentials, error)
}

// Credentials say which session Gate.Login opens.
type Credentials struct {
	User, Password, Database string
	// Verified is the OID of User if the route has authenticated that role by itself. Then no password is needed.
	Verified types.OID
	// IDToken, from SignOn.Finish, takes the place of Password.
	IDToken func(context.Context) (string, error)
	// Settings are sent as start-up parameters. With default_transaction_read_only the session stays on a follower.
	Settings map[string]string
	OnNotice pgconn.NoticeHandler
}
