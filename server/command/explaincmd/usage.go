package explaincmd

import (
	"fmt"
	"runtime"

	"datapunk/internal/meter"
	"datapunk/planner/explain"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// usage holds what the options BUFFERS, MEMORY and SERIALIZE measure for one statement.
type usage struct {
	heapStart    uint64
	workStart    meter.Counts
	planningWork meter.Usage
	planning     uint64  // bytes allocated
	output       uint64  // bytes
	serializing  float64 // milliseconds
}

// heapAllocated returns the bytes that the process has allocated so far, if the option MEMORY is on. Go has no count per goroutine.
func (e *Output) heapAllocated() uint64 {
	var m runtime.MemStats
	if e.memory {
		runtime.ReadMemStats(&m)
	}
	return m.TotalAlloc
}

// StartPlanning begins the measurements for a statement.
func (e *Output) StartPlanning() {
	e.usage = usage{heapStart: e.heapAllocated(), workStart: e.Meter.Read()}
}

// EndPlanning records the memory allocated and the blocks read since StartPlanning.
func (e *Output) EndPlanning() {
	e.usage.planning, e.usage.planningWork = e.heapAllocated()-e.usage.heapStart, e.Meter.Since(e.usage.workStart).Usage()
}

// Receiver returns the function that consumes the rows of EXPLAIN ANALYZE. With SERIALIZE it encodes them as for a client.
func (e *Output) Receiver(values *format.Context, columns int, now func() datetime.Timestamp) func(*vector.Batch) error {
	const countBytes, lengthBytes = 2, 4 // of a DataRow message
	var buffer []byte
	return func(b *vector.Batch) (err error) {
		if e.serialize == "" {
			return nil
		}
		start := now()
		e.usage.output += uint64(b.Rows() * (countBytes + columns*lengthBytes))
		for _, v := range b.Cols[:columns] {
			for k := range b.Rows() {
				switch i := b.Row(k); {
				case v.Null(i):
					continue
				case e.serialize == "text":
					buffer = format.AppendText(buffer[:0], values, v, i)
				default:
					if buffer, err = format.AppendBinary(buffer[:0], values, v, i); err != nil {
						return err
					}
				}
				e.usage.output += uint64(len(buffer))
			}
		}
		e.usage.serializing += float64(now()-start) / 1000
		return nil
	}
}

func kilobytes(n uint64) uint64 { return (n + 1023) / 1024 }

func (e *Output) serializationText() string {
	text := "Serialization: "
	if e.Timing {
		text += fmt.Sprintf("time=%.3f ms  ", e.usage.serializing)
	}
	return text + fmt.Sprintf("output=%dkB  format=%s", kilobytes(e.usage.output), e.serialize)
}

// serializationJSON returns the members of the object "Serialization".
func (e *Output) serializationJSON() (members []string) {
	if e.serialize == "" {
		return nil
	}
	if e.Timing {
		members = append(members, fmt.Sprintf(`"Time": %.3f`, e.usage.serializing))
	}
	members = append(members, fmt.Sprintf(`"Output Volume": %d`, kilobytes(e.usage.output)), `"Format": "`+e.serialize+`"`)
	return append(members, e.buffersJSON(meter.Usage{})...) // scans have fetched the large values
}

func (e *Output) planningText() []string {
	lines := []string{"Planning:"}
	if text := explain.BuffersText(e.usage.planningWork); e.Buffers && text != "" {
		lines = append(lines, "  "+text)
	}
	if e.memory {
		lines = append(lines, fmt.Sprintf("  Memory: used=%dkB  allocated=%[1]dkB", kilobytes(e.usage.planning)))
	}
	if len(lines) == 1 {
		return nil
	}
	return lines
}

// planningJSON returns the members of the object "Planning".
func (e *Output) planningJSON() []string {
	if kB := kilobytes(e.usage.planning); e.memory {
		return append(e.buffersJSON(e.usage.planningWork), fmt.Sprintf(`"Memory Used": %d`, kB), fmt.Sprintf(`"Memory Allocated": %d`, kB))
	}
	return e.buffersJSON(e.usage.planningWork)
}

func (e *Output) buffersJSON(u meter.Usage) (members []string) {
	if e.Buffers {
		for i, n := range explain.BufferValues(u) {
			members = append(members, fmt.Sprintf("%q: %d", explain.BufferCounters[i], n))
		}
	}
	return members
}
