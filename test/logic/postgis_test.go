package logic

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestPostGIS runs the logic files of feature/search/postgis in one configuration only, since the extension is slow to create.
// With -oracle it needs a server that has PostGIS 3.3.
func TestPostGIS(t *testing.T) {
	testsize.Slow(t)
	url := *servertest.OracleURL
	if url == "" {
		url = servertest.Start(t)
	}
	logicOf(t, url, nil, asWanted, "../../feature/search/postgis/testdata/sql/*.slt")
}
