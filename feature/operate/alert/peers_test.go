package alert_test

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"datapunk/server/nodetest"
)

// awaitPage repeats a request until the status and body have a text, and returns them.
func awaitPage(t *testing.T, url, want string) (page string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		response, err := http.Get(url)
		nodetest.Must(t, err)
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if page = response.Status + " " + string(body); strings.Contains(page, want) {
			return page
		}
	}
	t.Fatalf("%s: got %s, want %s", url, page, want)
	return ""
}

func TestAlertmanager(t *testing.T) {
	t.Parallel()
	h := startWebhook(t)
	manager := nodetest.StartDaemon(t, func(port, dir string) []string {
		configuration := "route: {receiver: r, group_by: [alertname], group_wait: 0s, group_interval: 100ms}\n" +
			"receivers: [{name: r, webhook_configs: [{url: '" + h.URL + "'}]}]"
		nodetest.Must(t, os.WriteFile(dir+"/config.yml", []byte(configuration), 0o600))
		return []string{"prometheus-alertmanager", "--config.file=" + dir + "/config.yml", "--storage.path=" + dir,
			"--web.listen-address=127.0.0.1:" + port, "--cluster.listen-address="}
	})
	n, api := nodetest.Start(t, allowLoopback, "cluster_name=shop"), "http://"+manager.Address+"/api/v2/alerts"
	n.Run("CREATE TABLE t AS SELECT 42 AS n;" + create("too many", "TABLE t", `, labels => '{"severity": "page"}', notify => '`+api+"'"))
	h.next(`"status":"firing"`, `"alertname":"too many"`, `"severity":"page"`, `"cluster":"shop"`, `\"n\": 42`)
	n.Run("DELETE FROM t")
	h.next(`"status":"resolved"`)

	manager.Stop(syscall.SIGKILL)
	n.Run("SET datapunk.follow_names = off; ALTER TABLE t RENAME TO gone")
	n.Await(states, "failing|1")
	manager.Start()
	contains(t, awaitPage(t, api, "DatapunkAlertFailing"), "does not exist")
	n.Await(states, "failing|0")

	manager.Stop(syscall.SIGKILL) // it forgets its alerts, and the node repeats them
	manager.Start()
	n.Restart()
	awaitPage(t, api, "DatapunkAlertFailing")
	n.Run("CREATE TABLE t ()")
	awaitPage(t, api, "200 OK []")
}

func TestFullDisk(t *testing.T) {
	nodetest.NeedPeers(t)
	volume := filepath.Dir(t.TempDir()) // the parent of the node's directory
	if output, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=400m", "alerts", volume).CombinedOutput(); err != nil {
		t.Skipf("needs the right to mount: %s", output)
	}
	t.Cleanup(func() { nodetest.Must(t, exec.Command("umount", "-l", volume).Run()) })
	h, n := startWebhook(t), nodetest.Start(t, allowLoopback)
	const query = "SELECT remedy FROM datapunk.health WHERE name = 'disk' AND state = 'failing'"
	n.Run(create("hook", query, ", for_time => '300ms', notify => '"+h.URL+"'") + create("channel", query, ", for_time => '300ms'"))
	n.Await("SELECT count(last_evaluated) FROM datapunk.alerts", "2")
	next := listen(t, n)
	leave := func(free int64) {
		var stat syscall.Statfs_t
		nodetest.Must(t, syscall.Statfs(volume, &stat))
		filler, err := os.OpenFile(volume+"/filler", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
		nodetest.Must(t, err)
		defer filler.Close()
		_, err = filler.Write(make([]byte, int64(stat.Bavail)*int64(stat.Bsize)-free))
		nodetest.Must(t, err)
	}
	leave(90 << 20)
	n.Await("SELECT state FROM datapunk.health WHERE name = 'disk'", "warning")
	leave(0)
	h.next(`"state":"firing"`, "Enlarge the volume")
	contains(t, next(), `"state":"firing"`)
	n.Fails("CREATE TABLE t ()", "53100")
	n.Await(states, "firing|0", "firing|0")
	awaitPage(t, "http://"+n.Address+"/readyz", `503 Service Unavailable {"ready":false,"reasons":["the disk is full"]}`)
	awaitPage(t, "http://"+n.Address+"/livez", "200 OK")

	n.Run("CALL datapunk.cancel_job(1)") // the job restarts although it cannot record that, and repeats what it could not store
	h.next(`"state":"firing"`)
	nodetest.Must(t, os.Remove(volume+"/filler"))
	h.next(`"state":"resolved"`)
	awaitPage(t, "http://"+n.Address+"/readyz", "200 OK")
}
