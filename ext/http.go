package ext

import (
	"net/http"

	"github.com/jackc/pgx/v5"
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
}
