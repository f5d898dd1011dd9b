package core

import "fmt"

// silence is raft's logger. The core tells the operator itself what matters.
type silence struct{}

func (silence) Debug(...any)              {}
func (silence) Debugf(string, ...any)     {}
func (silence) Info(...any)               {}
func (silence) Infof(string, ...any)      {}
func (silence) Warning(...any)            {}
func (silence) Warningf(string, ...any)   {}
func (silence) Error(...any)              {}
func (silence) Errorf(string, ...any)     {}
func (silence) Fatal(v ...any)            { panic(refusal(fmt.Sprint(v...))) }
func (silence) Fatalf(f string, v ...any) { panic(refusal(fmt.Sprintf(f, v...))) }
func (silence) Panic(v ...any)            { panic(refusal(fmt.Sprint(v...))) }
func (silence) Panicf(f string, v ...any) { panic(refusal(fmt.Sprintf(f, v...))) }
