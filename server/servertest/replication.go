package servertest

import (
	"encoding/binary"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"
)

// StartSending sends START_REPLICATION for a slot of test_decoding, and reads up to the first message of the slot.
func (e *Client) StartSending(slot, from string) {
	e.Helper()
	e.post(&pgproto3.Query{String: "START_REPLICATION SLOT " + slot + " LOGICAL " + from + ` ("include-xids" '0', "skip-empty-xacts")`})
	if m := e.receive(); !isA[*pgproto3.CopyBothResponse](m) {
		e.Fatalf("START_REPLICATION gives %#v", m)
	}
}

func isA[T any](m any) bool { _, is := m.(T); return is }

func (e *Client) post(m pgproto3.FrontendMessage) {
	e.Helper()
	e.Conn.Frontend().Send(m)
	if err := e.Conn.Frontend().Flush(); err != nil {
		e.Fatal(err)
	}
}

func (e *Client) receive() pgproto3.BackendMessage {
	e.Helper()
	m, err := e.Conn.Frontend().Receive()
	if err != nil {
		e.Fatal(err)
	}
	return m
}

// ReceiveTransaction reads the lines of one decoded transaction, and the position of its end.
func (e *Client) ReceiveTransaction() (string, uint64) {
	e.Helper()
	for lines := []string{}; ; {
		m, ok := e.receive().(*pgproto3.CopyData)
		if !ok {
			e.Fatal("the slot's changes have ended")
		}
		if m.Data[0] == 'w' {
			if lines = append(lines, string(m.Data[25:])); string(m.Data[25:]) == "COMMIT" {
				return strings.Join(lines, "; "), binary.BigEndian.Uint64(m.Data[1:])
			}
		}
	}
}

// StopSending confirms a position and ends the COPY.
func (e *Client) StopSending(at uint64) {
	status := []byte{'r'}
	for range 4 {
		status = binary.BigEndian.AppendUint64(status, at)
	}
	e.post(&pgproto3.CopyData{Data: append(status, 0)})
	e.post(&pgproto3.CopyDone{})
	for !isA[*pgproto3.ReadyForQuery](e.receive()) {
	}
}
