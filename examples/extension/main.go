// Command extension is a Datapunk server with one more extension, built in a module of its own:
//
//	go run . start
//	psql -h localhost -U postgres -c 'CREATE EXTENSION greet' -c "SELECT greet('world')"
package main

import (
	"embed"
	"fmt"
	"net/http"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"datapunk"
	"datapunk/ext"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

var extension = ext.Extension{
	Name:       "greet",
	Files:      files,
	Functions:  function.Table{"greet": ext.Function(greet), "add_guest_list": ext.Function(addGuestList), "greet_guests": ext.SetFunction(greetGuests)},
	Migrations: []string{addGuestLists},
	Kinds:      []ext.ObjectKind{guestList},
	Settings:   []ext.Setting{{Name: "greet.word", Kind: "string", Default: "Hello", About: "The first word of a greeting."}},
	Start:      func(ext.Host) (any, error) { return new(atomic.Int64), nil },
	Routes:     []ext.Route{{Pattern: "GET /greet/{name}", Serve: serveGreeting}},
}

func main() { datapunk.Main(extension) }

// greet implements greet(name). The node's state counts the greetings.
func greet(s ext.Session, args ext.Row) (any, error) {
	if args.Text(0) == "" {
		return nil, ext.Errorf("22023", "there is nobody to greet").WithHint("Give a name.")
	}
	count, err := s.Host().State("greet")
	if err != nil {
		return nil, err
	}
	return fmt.Sprintf("%s, %s (%d)", s.Setting("greet.word"), args.Text(0), count.(*atomic.Int64).Add(1)), nil
}

func serveGreeting(w http.ResponseWriter, r *http.Request, conn *pgx.Conn) error {
	var greeting string
	if err := conn.QueryRow(r.Context(), "SELECT greet($1)", r.PathValue("name")).Scan(&greeting); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, err := fmt.Fprint(w, greeting)
	return err
}
