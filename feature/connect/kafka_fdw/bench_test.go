package kafka_fdw_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

// BenchmarkPipeline reports the rate of a pipeline over JSON messages, and its ratio to COPY of the same rows as CSV.
func BenchmarkPipeline(b *testing.B) {
	f := setUp(b)
	f.Run(`CREATE FOREIGN TABLE messages (id bigint, name text, price numeric, at timestamptz) SERVER k OPTIONS (topic 'events');
		CREATE TABLE copied (LIKE messages, PRIMARY KEY (id)); CREATE TABLE piped (LIKE copied INCLUDING ALL)`)
	var csv strings.Builder
	var messages []string
	for i := range b.N {
		fmt.Fprintf(&csv, "%d,customer %[1]d,%[1]d.25,2024-01-02T03:04:05Z\n", i)
		messages = append(messages, fmt.Sprintf(`{"id":%d,"name":"customer %[1]d","price":%[1]d.25,"at":"2024-01-02T03:04:05Z"}`, i))
	}
	f.send(0, messages...)
	began := time.Now()
	if tag := f.Copy("COPY copied FROM STDIN CSV", csv.String()); tag != fmt.Sprint("COPY ", b.N) {
		b.Fatal(tag)
	}
	copying := time.Since(began)
	b.ResetTimer()
	f.Run("SELECT datapunk.create_pipeline('p', 'messages', 'piped')")
	f.Await("SELECT rows_loaded FROM datapunk.pipelines", strconv.Itoa(b.N))
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
	b.ReportMetric(copying.Seconds()/b.Elapsed().Seconds(), "xCOPY")
}
