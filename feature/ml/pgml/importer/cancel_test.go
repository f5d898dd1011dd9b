package importer

import (
	"context"
	"errors"
	"testing"

	"datapunk/ext"
	"datapunk/sql/function"
)

type envSession struct {
	ext.Session
	env *function.Env
}

func (s envSession) Env() *function.Env { return s.env }

func TestCancelDoesNotWaitForParser(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	env := &function.Env{Context: ctx, Aside: func(parse func()) { t.Cleanup(parse); cancel() }}
	if _, err := loadModel(envSession{env: env}, ext.Row{"p", []byte("{}")}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
