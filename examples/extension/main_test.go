package main

import (
	"errors"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk"
)

func TestGreet(t *testing.T) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free.Close()
	db, err := datapunk.Open("", datapunk.WithSetting("greet.word", "Hi"), datapunk.WithListener(free.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.Exec("CREATE EXTENSION greet; CREATE ROLE app LOGIN PASSWORD 'secret'; SELECT greet('first')"); err != nil {
		t.Fatal(err)
	}
	_, err = db.Exec("SELECT greet('')")
	if e, ok := errors.AsType[*pgconn.PgError](err); !ok || e.Code != "22023" || e.Hint != "Give a name." {
		t.Errorf("got %v, want SQLSTATE 22023", err)
	}
	answer, err := http.Get("http://app:secret@" + free.Addr().String() + "/greet/world")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if body, _ := io.ReadAll(answer.Body); string(body) != "Hi, world (2)" {
		t.Errorf("got %q", body)
	}
}
